# Makes the disks and the network of the hosts, and keeps them until standard input ends.
# It is the first process of new mount, network and PID namespaces, so all hosts end with it.
# Arguments: an empty directory, the number of hosts, and their root file system.
set -eu
disks=$1 count=$2 system=$3
mount -t tmpfs -o mode=755 disks "$disks"
mount -t tmpfs -o mode=755 run /run # for the names of the network namespaces
ip link add bridge0 up type bridge

for i in $(seq "$count"); do
  name=gw$i disk=$disks/gw$i
  ip netns add "$name"
  ip link add "port$i" up master bridge0 type veth peer name eth0 netns "$name"
  ip -n "$name" -batch - <<<"link set lo up
address add 10.0.0.$i/24 dev eth0
link set eth0 up"

  mkdir "$disk"
  mount -t tmpfs -o mode=755 "$name" "$disk"
  mkdir "$disk"/{root,upper,work}
  mount -t overlay -o "lowerdir=$system,upperdir=$disk/upper,workdir=$disk/work" overlay "$disk/root"
  chroot "$disk/root" bash -eu -s "$name" "$count" <<'PREPARE'
rm -rf /etc/systemd/system/* /etc/fstab /usr/sbin/policy-rc.d /.dockerenv /var/log/journal /var/lib/gatesync /usr/local/bin/gatesync
rm -f /etc/init.d/* /etc/rc?.d/* /etc/hostname /etc/hosts /etc/resolv.conf /etc/machine-id /var/lib/dbus/machine-id
mkdir -p /shared /etc/sudoers.d
echo "$1" >/etc/hostname
printf '%032x\n' "$SRANDOM" >/etc/machine-id
echo '127.0.0.1 localhost' >/etc/hosts
for i in $(seq "$2"); do echo "10.0.0.$i gw$i"; done >>/etc/hosts
sed -i 's/^hosts:.*/hosts: files/' /etc/nsswitch.conf

# These units would change the kernel, which is this machine's, or need a terminal.
for unit in systemd-{sysctl,binfmt,modules-load,random-seed,logind}.service systemd-journald-audit.socket \
  proc-sys-fs-binfmt_misc.automount sys-kernel-{config,debug,tracing}.mount {sys-fs-fuse-connections,dev-hugepages}.mount \
  {getty,timers}.target; do
  ln -s /dev/null "/etc/systemd/system/$unit"
done

# apt asks no questions, and spends no time on lists of packages and the index of the manual.
rm -rf /var/lib/apt/lists/* /var/lib/man-db/auto-update /etc/apt/apt.conf.d/*packagekit
echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/90yes

grep -q '^admin:' /etc/passwd || useradd --create-home --no-user-group --no-log-init --shell /bin/bash admin
echo 'admin ALL=(ALL:ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
PREPARE
done

echo ready
read -r _ || true
