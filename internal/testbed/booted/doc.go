// Package booted starts hosts with a real systemd, for tests. It needs root.
//
// Each host is a systemd in namespaces of its own. Its disk is an overlay of this machine's root
// file system, so it has the packages that are installed here, and nothing that it writes reaches
// this machine. No service of these packages is enabled, and gatesync is not installed.
//
// The hosts are named gw1, gw2 and so on, have the addresses 10.0.0.1, 10.0.0.2 and so on, and know
// each other's names. Their bridge is in a network namespace of its own, so they reach nothing else.
// All of them see one directory at /shared. Each has the user admin, who may use sudo.
//
//	network := booted.Start(t, 3)
//	gw1 := network.Hosts[0]
//	gw1.Must(t, "systemctl enable --now nginx")
//	gw1.Reboot(t)
//
// The end of the test removes all processes, mounts and cgroups. If the test's process is killed, the
// hosts end with it. Scripts may run at the same time, but not on a host that is rebooting.
package booted
