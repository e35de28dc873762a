package guides

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// ansibleFiles puts the package $2, the role as that package has it, an inventory and the package of 1.7.0 into the directory $1.
const ansibleFiles = `
mkdir "$1/source"
git archive b88d105a | tar -xf - -C "$1/source"
tools/pins set "$1/source"
cd "$1"
cp "$2" new.deb
dpkg-deb --extract new.deb unpacked
cp -r unpacked/usr/share/doc/gatesync/dist/ansible .
OUT=old FORMATS=deb source/dist/packages/build
ssh-keygen -q -t ed25519 -N '' -f key
unpacked/usr/bin/gatesync secret new >secret
cat >inventory <<END
[gatesync]
gw[1:3]
[gatesync:vars]
ansible_user=admin
ansible_ssh_private_key_file=/shared/key
ansible_ssh_common_args=-oStrictHostKeyChecking=accept-new
ansible_pipelining=true
ansible_python_interpreter=/usr/bin/python3
gatesync_package=/shared/new.deb
gatesync_secret=$(cat secret)
END
printf 'page-$HOME-password\n' | cat - secret >secrets
cat >changed.yml <<END
gatesync_flags: {gateway: nginx, http: "0.0.0.0:7948", tree: [files=/srv/files]}
gatesync_settings: {scan_interval: 2 minutes, trees.files.ignore: ["*.a", "*.b"], limit: null, http_token: $(head -1 secrets)}
END
grep -v serial: ansible/playbook.yml >ansible/together.yml`

// hostState prints what a run without changes must leave alone.
const hostState = `systemctl show -p MainPID gatesync
cksum /usr/bin/gatesync /var/lib/gatesync/gatesync.yaml /etc/systemd/system/gatesync.service.d/* 2>&1 || true
ls /srv /var/cache/gatesync-ansible 2>&1 || true`

var changedHost = regexp.MustCompile(`(?m)^(gw\d) +: ok=\d+ +changed=[1-9]`)

// playbook runs the role from gw1, over ssh.
type playbook struct {
	*booted.Network
	t       *testing.T
	program string // stands for ansible-playbook
}

func (p playbook) try(args string) booted.Result {
	return p.Hosts[0].Run("set -o pipefail; cd /shared; " + p.program + " -i inventory -vvv --diff ansible/" + args +
		" 2>&1 | tee -a log | grep -v '^<' | tail -n 150")
}

func (p playbook) state() (all string) {
	for _, h := range p.Hosts {
		all += h.Must(p.t, hostState)
	}
	return all
}

// changes runs a playbook, which must report changes on exactly these hosts.
func (p playbook) changes(args, hosts string) {
	p.t.Helper()
	before, result := p.state(), p.try(args)
	var changed []string
	for _, m := range changedHost.FindAllStringSubmatch(result.Output, -1) {
		changed = append(changed, m[1])
	}
	if result.Code != 0 || strings.Join(changed, " ") != hosts {
		p.t.Fatalf("want changes on %q: %s", hosts, result)
	}
	if after := p.state(); (hosts == "" || strings.Contains(args, "--check")) && after != before {
		p.t.Fatalf("%s has changed\n%s\nto\n%s", args, before, after)
	}
}

func (p playbook) refuses(args, message string) {
	p.t.Helper()
	if result := p.try(args); result.Code == 0 || !strings.Contains(result.Output, message) {
		p.t.Fatalf("want %q: %s", message, result)
	}
}

// replicates checks that all gateways serve an edit of the last one.
func (p playbook) replicates(text string) {
	p.t.Helper()
	p.Hosts[2].Must(p.t, "echo 'server { listen 8080; return 200 "+text+"; }' >/etc/nginx/conf.d/a.conf; gatesync wait --timeout 2m")
	p.Must(p.t, "curl -fsS localhost:8080 | grep "+text)
}

// Debian 12 has ansible-core 2.14, which is the oldest version that the role names.
//
//test:large packages
func TestAnsibleRole(t *testing.T) {
	t.Parallel()
	needs(t, "ansible-core", "/usr/bin/ansible-playbook")
	playRole(t, "", "/usr/bin/ansible-playbook")
}

//test:large packages
func TestAnsibleRoleOnTheNewestAnsible(t *testing.T) {
	t.Parallel()
	const install = `
python3 -m venv newest
newest/bin/pip install --quiet 'ansible-core>=2.19'`
	playRole(t, install, "LC_ALL=C.UTF-8 /shared/newest/bin/python -m ansible playbook")
}

// playRole forms, changes and upgrades a cluster. install continues ansibleFiles.
func playRole(t *testing.T, install, program string) {
	needs(t, "python3-apt", "/usr/lib/python3/dist-packages/apt")
	needs(t, "openssh-server", "/usr/sbin/sshd")
	needs(t, "nginx-light", "/usr/sbin/nginx")
	const all = "gw1 gw2 gw3"
	p := playbook{booted.Start(t, 3), t, program}
	gw1 := p.Hosts[0]
	build := exec.CommandContext(t.Context(), "bash", "-ec", ansibleFiles+install, "bash", p.Shared, debianPackage)
	build.Dir = repository
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("preparing the files: %v\n%s", err, out)
	}
	p.Must(t, `install -D -m 644 /shared/key.pub ~admin/.ssh/authorized_keys; ssh-keygen -A
sed -i /pam_systemd/d /etc/pam.d/common-session; systemctl start nginx`)

	t.Log("no cluster is created while a host is silent, or without the first host")
	gw1.Must(t, "systemctl start ssh")
	p.refuses("playbook.yml", "a cluster may exist on gw2, gw3")
	p.Must(t, "systemctl start ssh")
	p.refuses("playbook.yml --limit gw2", "Run the role on gw1 first")

	t.Log("a cluster is formed, and grows")
	p.changes("playbook.yml --check", all)
	p.changes("playbook.yml --limit gw1,gw2", "gw1 gw2")
	p.Hosts[2].Must(t, "echo '# own' >/etc/nginx/conf.d/own.conf")
	p.changes("together.yml", "gw3")
	p.Hosts[2].Must(t, "grep -A2 'WARNING.*keeps files' /shared/log | grep own.conf; gatesync restore")
	p.replicates("formed")

	t.Log("variables change")
	p.changes("playbook.yml -e @changed.yml --check --limit gw1", "gw1")
	p.Hosts[1].Must(t, "gatesync drain --stay; install -D /shared/changed.yml /shared/group_vars/all.yml")
	p.changes("playbook.yml", all)
	p.Hosts[1].Must(t, `curl -s localhost:7948/readyz | grep drained
gatesync drain --undo; test ! -e /var/lib/gatesync/drained; rm -r /shared/group_vars`)
	p.Must(t, `curl -fsS localhost:7948/healthz; gatesync config get scan_interval | grep 2m; test -d /srv/files
grep -Ff /shared/secrets /var/lib/gatesync/gatesync.yaml`)
	p.changes("together.yml -e @changed.yml", "")
	p.Hosts[1].Must(t, "gatesync config set limit 1MB/s")
	p.changes("together.yml -e @changed.yml --check --limit gw1,gw2", "gw2")

	t.Log("a cluster of 1.7.0 is upgraded")
	p.Must(t, `dpkg --purge gatesync; rm -r /var/lib/gatesync /var/cache/gatesync-ansible
mv /etc/nginx /etc/former; cp -r /etc/former /etc/nginx; rm -rf /etc/nginx/.gatesync; dpkg -i /shared/old/*.deb`)
	p.Must(t, "gatesync up --service gw1,gw2,gw3 --secret-file /shared/secret --gateway nginx --http 0.0.0.0:7947")
	p.changes("playbook.yml --check --limit gw1", "gw1")
	p.Hosts[2].Must(t, "gatesync drain --stay")
	p.changes("playbook.yml", all)
	p.Hosts[2].Must(t, "curl -s localhost:7947/readyz | grep drained; gatesync drain --undo")
	p.Must(t, `cmp "/proc/$(systemctl show --value -p MainPID gatesync)/exe" /shared/unpacked/usr/bin/gatesync`)
	p.replicates("upgraded")
	p.changes("together.yml", "")

	p.Must(t, "journalctl -o export >journal; grep -aq gatesync_node journal; ! grep -aFf /shared/secrets /shared/log journal")
}
