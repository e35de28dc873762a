#!/bin/sh
# Runs before a removal, and before an upgrade, which leaves the service alone.
# A service that does not stop must not keep the package here, hence `|| true`.
set -e
unit=gatesync.service

case "$1" in
remove)
  # The service stays enabled. dpkg tells installed.sh the same after a removal as in an upgrade,
  # so this file says that it was the package that stopped the service, and not the operator.
  mkdir -p /var/lib/misc
  touch /var/lib/misc/gatesync.removed || true
  if [ -d /run/systemd/system ]; then
    deb-systemd-invoke stop "$unit" || true
  fi
  ;;
0)
  if command -v systemctl >/dev/null; then
    systemctl --no-reload disable "$unit" || true
  fi
  if [ -d /run/systemd/system ]; then
    systemctl stop "$unit" || true
  fi
  ;;
esac
