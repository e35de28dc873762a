# Starts systemd on the disk of a host. It is the first process of the host's namespaces.
# Arguments: the host's name, its root directory, and the directory that all hosts share.
set -eu
name=$1 root=$2 shared=$3
cd "$root"
mount --bind "$shared" shared
mount -t proc proc proc
echo "$name" >proc/sys/kernel/hostname
mount --bind -o ro proc/sys proc/sys # most of these settings are this machine's
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 run run
mount -t tmpfs -o mode=1777 tmp tmp

mount -t tmpfs -o mode=755 dev dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev/
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx

mkdir run/machine
pivot_root . run/machine
umount --lazy /run/machine
mount --make-rshared /
exec env -i container=other /lib/systemd/systemd --unit=multi-user.target --log-target=journal --show-status=no
