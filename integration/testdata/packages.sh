# Installs both packages, each in a root of its own, and makes a cluster of two services.
# Run in new namespaces for mounts, network and processes: packages.sh DIRECTORY DEB RPM
set -euo pipefail
dir=$1 deb=$2 rpm=$3
ip link set lo up
mount -t tmpfs tmpfs "$dir"

# A root has the files of this machine below, so it costs nothing. systemctl is a stand-in
# that starts the daemon as the unit says, because no systemd runs there.
for root in deb rpm; do
  mkdir -p "$dir/$root".{root,upper,work}
  mount -t overlay overlay -o "lowerdir=/,upperdir=$dir/$root.upper,workdir=$dir/$root.work" "$dir/$root.root"
  mount -t proc proc "$dir/$root.root/proc"
  mount --rbind /dev "$dir/$root.root/dev"
  rm -rf "$dir/$root.root"/{run/systemd,usr/sbin/policy-rc.d,var/lib/gatesync,etc/systemd/system/gatesync.service*}
  mkdir -p "$dir/$root.root/run/systemd/system" "$dir/$root.root/srv/conf"
  cat >"$dir/$root.root/usr/bin/systemctl.new" <<'STANDIN'
#!/bin/bash
unit=/usr/lib/systemd/system/gatesync.service
value() { sed -n "s/^$1=//p" "$unit"; }
echo "$*" >>/run/systemctl.log
case "$*" in
show*) echo LoadState=loaded; echo "User=$(value User)" ;;
restart*)
  caps=$(value AmbientCapabilities | sed 's/CAP_/+/g; s/ /,/g' | tr A-Z a-z)
  setpriv --reuid "$(value User)" --regid "$(value User)" --clear-groups --no-new-privs --inh-caps "$caps" --ambient-caps "$caps" \
    $(value ExecStart) >/run/gatesync.log 2>&1 &
  ;;
esac
STANDIN
  chmod +x "$dir/$root.root/usr/bin/systemctl.new"
  mv "$dir/$root.root/usr/bin/systemctl"{.new,}
done
on() { chroot "$dir/$1.root" "${@:2}"; }
step() { echo "== $*"; }
trap 'cat "$dir"/*.root/run/gatesync.log' ERR

step install
cp "$deb" "$dir/deb.root/gatesync.deb"
cp "$rpm" "$dir/rpm.root/gatesync.rpm"
on deb dpkg -i /gatesync.deb
on rpm rpm -i --nodeps /gatesync.rpm # Debian's rpm knows no package that is installed
for root in deb rpm; do
  [ "$(on $root stat -c '%U %a' /var/lib/gatesync)" = "gatesync 700" ]
  on $root bash -n /usr/share/bash-completion/completions/gatesync
  on $root ls /usr/share/man/man1/gatesync-up.1.gz
done

step start
echo one >"$dir/deb.root/srv/conf/one"
on deb gatesync up --service --name gw1 --listen 127.0.0.1:7946 --tree conf=/srv/conf
token=$(on deb gatesync token)
on rpm gatesync up --service --name gw2 --listen 127.0.0.1:7948 127.0.0.1 --token "$token"
arrives() { timeout 30 bash -c 'until [ -s "$1" ]; do sleep 0.05; done' - "$dir/$1.root/srv/conf/$2" || { echo "$2 does not arrive on $1"; false; }; }
arrives rpm one
echo two >"$dir/rpm.root/srv/conf/two"
arrives deb two
for root in deb rpm; do
  out=$(on $root systemd-analyze verify --man=no gatesync.service 2>&1) || true
  if grep gatesync <<<"$out"; then false; fi
done

step upgrade
on deb dpkg -i /gatesync.deb
on rpm rpm -U --force --nodeps /gatesync.rpm
for root in deb rpm; do
  [ "$(grep -c try-restart "$dir/$root.root/run/systemctl.log")" = 1 ]
  if grep disable "$dir/$root.root/run/systemctl.log"; then false; fi
done

step remove
on deb dpkg --purge gatesync
on rpm rpm -e gatesync
for root in deb rpm; do grep ^stop "$dir/$root.root/run/systemctl.log"; done
ls "$dir"/{deb,rpm}.root/var/lib/gatesync/node.json
