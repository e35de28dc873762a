#!/bin/sh
# Runs after a removal and after a purge. rpm has no purge, so its removal does both.
set -e
units=/etc/systemd/system

# Removes what `gatesync up --service` wrote. The operator's own drop-ins stay. So does the node,
# which may have the only copy of the cluster's key and history, and the user who owns it.
purge() {
  rm -f "$units/gatesync.service.d/trees.conf" "$units/gatesync.service.d/hooks.conf" \
    "$units/gatesync-hooks.socket" "$units/gatesync-hooks@.service" "$units/gatesync-resync.service" \
    "$units/gatesync-switch.socket" "$units/gatesync-switch@.service" \
    "$units/gatesync.service.d/account.conf" "$units/gatesync.service.d/places.json"
  rmdir "$units/gatesync.service.d" /var/lib/gatesync 2>/dev/null || true
  if [ -e /var/lib/gatesync/node.json ]; then
    echo "gatesync: /var/lib/gatesync was kept. It has this node's settings, keys and history; delete it if you no longer need them."
  fi
}

case "$1" in
remove) ;;
purge)
  if command -v deb-systemd-helper >/dev/null; then
    deb-systemd-helper purge gatesync.service >/dev/null || true
  fi
  rm -f /var/lib/misc/gatesync.removed
  purge
  ;;
0) purge ;;
*) exit 0 ;;
esac
if [ -d /run/systemd/system ]; then
  systemctl --system daemon-reload || true
fi
