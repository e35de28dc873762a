galaxy_info:
  author: gatesync maintainers
  description: Installs gatesync, and forms, grows and upgrades a cluster
  license: Apache-2.0
  min_ansible_version: "2.14"
dependencies: []
