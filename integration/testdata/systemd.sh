# Boots systemd with the files of this machine, and runs the service as its unit says.
# Run in new namespaces for mounts and network: systemd.sh DIRECTORY PROGRAM
set -euo pipefail
dir=$1 program=$2 root=$1/root
ip link set lo up
mount -t tmpfs tmpfs "$dir"
mkdir "$dir"/{root,upper,work}
mount -t overlay overlay -o "lowerdir=/,upperdir=$dir/upper,workdir=$dir/work" "$root"
rm -rf "$root"/{var/lib/gatesync,etc/fstab,etc/systemd/system/*}

# As the first lines of the unit say.
install -m 755 "$program" "$root/usr/local/bin/gatesync"
install -m 644 ../dist/gatesync.service "$root/etc/systemd/system/"
chroot "$root" useradd --system --home-dir /var/lib/gatesync --shell /usr/sbin/nologin gatesync 2>/dev/null || chroot "$root" id gatesync
mkdir -p "$root/srv/conf"

# Everything that systemd does with control groups stays below one of its own.
group=gatesync-it-$$
hierarchies=$(awk '$3 ~ /^cgroup2?$/ {print $2}' /proc/self/mounts)
remove_groups() {
  for h in $hierarchies; do
    for _ in $(seq 50); do
      find "$h/$group" -depth -type d -exec rmdir {} + 2>/dev/null || :
      [ -d "$h/$group" ] || break
      sleep 0.1 # until the processes are gone
    done
  done
}
for h in $hierarchies; do
  mkdir "$h/$group"
  for f in cpuset.cpus cpuset.mems; do
    if [ -e "$h/$f" ]; then cat "$h/$f" >"$h/$group/$f"; fi
  done
done

cat >"$dir/boot" <<BOOT
set -e
mount --make-rprivate /
cd $root
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t tmpfs -o mode=755 tmpfs sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=1777 tmpfs tmp
mount -t tmpfs -o mode=755 tmpfs dev
for d in null zero full random urandom tty; do touch dev/\$d; mount --bind /dev/\$d dev/\$d; done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
mkdir -p .old
pivot_root . .old
umount -l /.old
exec env -i container=oci PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin /lib/systemd/systemd --unit=basic.target --log-target=journal --show-status=no
BOOT
(
  for h in $hierarchies; do echo $BASHPID >"$h/$group/cgroup.procs"; done
  exec unshare --cgroup --mount --pid --uts --ipc --fork --kill-child bash "$dir/boot"
) >"$dir/console" 2>&1 &
machine=$!
finish() {
  code=$?
  set +e
  [ $code = 0 ] || on journalctl --no-pager --lines=50 --output=cat || cat "$dir/console"
  kill -9 $machine
  wait $machine 2>/dev/null
  remove_groups
  exit $code
}
trap finish EXIT

on() { nsenter -t "$(tr -d " " </proc/$machine/task/$machine/children)" -m -p -u -i -n -C env -i LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
within() { # SECONDS COMMAND…
  local end=$((SECONDS + $1))
  until "${@:2}" >/dev/null 2>&1; do
    [ $SECONDS -lt $end ] || { echo "not within $1 s: ${*:2}"; "${@:2}"; return 1; }
    sleep 0.1
  done
}
step() { echo "== $*"; }

within 30 on systemctl is-active basic.target

step start # the test looks for this line
echo one >"$root/srv/conf/one"
on gatesync up --service --name gw1 --listen 127.0.0.1:7946 --tree conf=/srv/conf
within 60 on sh -c 'gatesync log one | grep one'
within 30 on sh -c 'gatesync status >/tmp/status && ! grep -A9 attention /tmp/status' # it is ready a moment after its election

step reload
on systemctl reload gatesync
within 60 on sh -c 'journalctl -u gatesync | grep "settings read again"'

step crash
on sh -c 'kill -9 $(systemctl show --property=MainPID --value gatesync)'
within 60 on gatesync status

step "cannot start"
on systemctl stop gatesync
on gatesync config set listen 192.0.2.1:7946
if on gatesync up --service 2>"$dir/why"; then false; fi
grep 'cannot start.*192.0.2.1:7946' "$dir/why"
on gatesync config set listen 127.0.0.1:7946
on gatesync up --service
