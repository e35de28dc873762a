# The contents of the .deb and .rpm packages. The script `build` sets the variables and gathers the files.
name: gatesync
arch: ${ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
release: "1"
section: net
priority: optional
maintainer: gatesync maintainers <maintainers@gatesync.invalid>
description: |
  Keeps directories identical on every node of a gateway cluster
  A daemon runs beside each gateway. What is written into the directory on any
  node soon exists on all of them, in one order, whole or not at all.
homepage: https://github.com/gatesync/gatesync
license: Apache-2.0
changelog: changelog.yaml
umask: 0o022

# dpkg calls the scripts with a word, and rpm with the number of versions that will be installed.
scripts:
  postinstall: installed.sh
  preremove: remove.sh
  postremove: removed.sh

rpm:
  buildhost: localhost
  group: System Environment/Daemons

overrides:
  deb:
    depends: [passwd]
  rpm:
    depends: [/bin/sh, /usr/sbin/useradd]

# This list comes last, because `build` appends the manual's files for the .rpm.
contents:
  - src: gatesync
    dst: /usr/bin/gatesync
    file_info: {mode: 0755}
  - src: gatesync.service
    dst: /usr/lib/systemd/system/gatesync.service
  - src: man/*.1.gz
    dst: /usr/share/man/man1/
  - src: man/*.5.gz
    dst: /usr/share/man/man5/
  - src: completions/gatesync.bash
    dst: /usr/share/bash-completion/completions/gatesync
  - src: completions/gatesync.fish
    dst: /usr/share/fish/vendor_completions.d/gatesync.fish

  - src: doc
    dst: /usr/share/doc/gatesync
    type: tree
    packager: deb
  - src: completions/gatesync.zsh
    dst: /usr/share/zsh/vendor-completions/_gatesync
    packager: deb
  - src: copyright
    dst: /usr/share/doc/gatesync/copyright
    file_info: {mode: 0644}
    packager: deb
  - src: ../../common-licenses/Apache-2.0
    dst: /usr/share/doc/gatesync/LICENSE
    type: symlink
    packager: deb
  - src: lintian-overrides
    dst: /usr/share/lintian/overrides/gatesync
    file_info: {mode: 0644}
    packager: deb

  - src: completions/gatesync.zsh
    dst: /usr/share/zsh/site-functions/_gatesync
    packager: rpm
  - src: LICENSE
    dst: /usr/share/doc/gatesync/LICENSE
    type: license
    file_info: {mode: 0644}
    packager: rpm
