#!/bin/sh
# Runs after an installation and after an upgrade. `gatesync up --service` enables the service,
# because there is nothing to run before it. /var/lib/gatesync belongs to no package.
set -e
unit=gatesync.service
removed=/var/lib/misc/gatesync.removed # see remove.sh

create_user() {
  if ! getent passwd gatesync >/dev/null; then
    getent group gatesync >/dev/null || groupadd --system gatesync
    useradd --system --gid gatesync --home-dir /var/lib/gatesync --no-create-home --shell /usr/sbin/nologin gatesync
  fi
  [ -d /var/lib/gatesync ] || [ -L /var/lib/gatesync ] || install -d -m 0700 -o gatesync -g "$(id -g gatesync)" /var/lib/gatesync
}

# A service that does not start must not leave the package half installed, hence `|| true`.
case "$1" in
configure | abort-upgrade | abort-deconfigure | abort-remove)
  create_user
  # Records which links enable the unit, so that a purge removes them. It neither makes nor removes one.
  deb-systemd-helper update-state "$unit" >/dev/null || true
  if [ -d /run/systemd/system ]; then
    systemctl --system daemon-reload || true
    if [ -e "$removed" ] && systemctl --quiet is-enabled "$unit"; then
      deb-systemd-invoke restart "$unit" || true
    elif [ -n "$2" ]; then
      deb-systemd-invoke try-restart "$unit" || true
    fi
  fi
  rm -f "$removed"
  ;;
[1-9]*)
  create_user
  if [ "$1" = 1 ] && command -v systemctl >/dev/null; then
    systemctl --no-reload preset "$unit" || true
  fi
  # The restart is here and not in the old version's last script, because the first release has none there.
  if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || true
    [ "$1" = 1 ] || systemctl try-restart "$unit" || true
  fi
  ;;
esac
