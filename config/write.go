package config

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"text/template"

	"go.yaml.in/yaml/v3"

	"github.com/gatesync/gatesync/manifest"
)

// fileText is the settings file that init and join write. It holds what was set,
// and every other key as a comment with its default.
const fileText = `# Settings of one gatesync node. After a change, run: gatesync config reload
# It finds mistakes, and says what needs a restart.
# GATESYNC_* variables (for example GATESYNC_LOG_LEVEL=debug) override these keys,
# and flags override both for one run.

# The name of this node for people.
name: {{q .Name}}

# The one port for everything between nodes.
listen: {{q .Listen}}
# The address that other nodes dial, if it is not the one above (NAT, containers).
{{if .Advertise}}advertise: {{q .Advertise}}{{else}}# advertise: gw1.example.com:7946{{end}}
# Addresses of any members, for the day when every remembered address has changed.
{{if .Seeds}}seeds:{{range .Seeds}}
  - {{q .}}{{end}}{{else}}# seeds: [10.0.0.2:7946]{{end}}

# The address of the status page, /healthz, /readyz and /metrics; "" switches them off.
# Without this key, it is 127.0.0.1:7947 or the next free port.
{{if .HTTPUnset}}# http: 127.0.0.1:7947{{else}}http: {{q .HTTP}}{{end}}
# The status page is shown to browsers on this machine. Others need this password.
{{if .HTTPToken}}http_token: {{q .HTTPToken}}{{else}}# http_token: ""{{end}}
# Behind a proxy on this machine, demand the password from every browser.
{{if .HTTPTokenAlways}}http_token_always: true{{else}}# http_token_always: false{{end}}

# The directories that are kept the same on every node.
{{if .Trees}}trees:{{range .Trees}}
  - name: {{q .Name}}
    path: {{q .Path}}
    preset: {{if .Preset}}{{q .Preset}}{{else}}plain{{end}}   # the gateway: {{presets}}
    {{- if .Ignore}}
    ignore:{{range .Ignore}}
      - {{q .}}{{end}}{{else}}
    # ignore: ["*.tmp", "!keep.tmp", "logs/"]   # as in .gitignore; quotation marks are needed{{end}}
    {{if .Storage}}storage: {{.Storage}}{{else}}# storage: auto{{end}}   # auto, local, direct: whether other nodes have the very same directory, on a mount
    {{if .Write}}write: {{.Write}}{{else}}# write: any{{end}}   # any, never: this tree only (see below)
    {{if .Edits}}edits: {{.Edits}}{{else}}# edits: repair{{end}}
    {{if .Nudge}}nudge: true{{else}}# nudge: true{{end}}   # wake local file watchers when another node has changed a file there
    # mode_mask: 0002   # permission bits to take away
    {{- if .Owner}}
    owner: {{q .Owner}}   # of everything that gatesync writes{{end}}
    {{- range .StandbySettings}}
    {{.}}{{else}}
    # standby: /srv/standby/{{.Name}}   # the standby copy, which the gateway gets when the tree's mount fails{{end}}
    {{with .Hooks.Settings}}hooks:   # programs that run around changes{{range .}}
      {{.}}{{end}}{{else -}}
    # hooks: {check: "nginx -t -c {dir}/nginx.conf", apply: "nginx -s reload"}   # programs that run around changes{{end}}
    {{if .Rollout.AuthorFirst}}rollout:
      author_first: true   # other nodes take a change when this gateway is healthy with it{{else -}}
    # rollout: {canary: 1, step: 25%}   # changes of this node go to a few nodes first{{end}}
{{- end}}{{else}}trees: []   # none: this node is a witness{{end}}

# A directory on a mount (NFS) that other members name too. Content is exchanged
# over it while it works, and is pushed otherwise. Nothing is kept in it.
{{if .Share}}share: {{q .Share}}{{else}}# share: /mnt/nfs/exchange{{end}}

# The command, with its options, by which this node reaches targets over ssh.
# ssh: {{.SSH}}
# The targets that this node may push to over ssh. "gatesync targets add" adds to
# the list of the node on which it runs; other nodes need the entry to take over.
{{if .SSHTargets}}ssh_targets:{{range .SSHTargets}}
  - {{q .}}{{end}}{{else}}ssh_targets: []   # [ssh://deploy@gw9.example.com/opt/gateway/conf]{{end}}

# How much content this node sends in a second, to all others together. Small
# files go first. The limit also applies to gatesync push.
{{if .Limit}}limit: {{.Limit}}{{else}}# limit: 10MB/s{{end}}

# Whether gateways beside this node may edit its trees: any, or never. With never,
# no edit is sent to the cluster. The setting edits says what happens instead. With
# repair, the committed file is put back at once and the edit becomes a saved copy. With
# report, the edit stays until the next revision of the path, and status shows it.
{{if .WritePolicy}}write: {{.WritePolicy}}{{else}}# write: any{{end}}
{{if .Edits}}edits: {{.Edits}}{{else}}# edits: repair{{end}}

# For containers whose image has old files. When the daemon starts, what differs from the
# cluster becomes a saved copy instead of being replicated, and an empty tree is filled.
{{if not .ClusterWins}}# {{end}}cluster_wins: true

# For the preset wso2: manager, or worker if the gateway runs with -DworkerNode. On a worker,
# a return to an earlier version of an artifact counts as a refusal and is not replicated.
# Without this key, the node has the role with which it was made.
{{if not .GatewayRole}}# {{end}}gateway_role: {{or .GatewayRole "manager"}}

# Deletions are held until an operator approves them if, within a minute, they are
# more than this many entries and more than this many percent of the tree.
guard:
  max_delete:
    count: {{.Guard.MaxDelete.Count}}
    percent: {{.Guard.MaxDelete.Percent}}

# Time between full scans, which find changes that the file watcher has missed.
# scan_interval: {{.Scan}}

# Within this time all content in the data directory is read again, so that damage
# on the disk is found before the content is needed. 0 switches it off.
# scrub: {{.Scrub}}

# The failure domain of this node, such as a site. Votes are spread over the zones.
{{if .Zone}}zone: {{q .Zone}}{{else}}# zone: east{{end}}
# How many nodes vote in Raft: 1, 3, 5 or 7. Further nodes do not vote.
# voters: {{.Voters}}
# How many living nodes are members of Raft. A further node is an observer, which
# gets the log from another node, until a seat is free. 0 is no limit.
# members_max: {{.MembersMax}}
# A voter that has been silent for this long loses its vote to a node that can
# replace it, and stays a member. 0 is never. The leader's setting counts.
# reap_after: {{.ReapAfter}}
# A member that has been silent for this long is forgotten, unless it votes. It can
# return with its data directory. 0 is never. The leader's setting counts.
# forget_after: {{.ForgetAfter}}
# Leave the cluster when the daemon is stopped. For machines that never return.
{{if not .LeaveOnStop}}# {{end}}leave_on_stop: true

# A webhook URL or a command that is told when a problem of the cluster begins and ends,
# and how long the problem must have lasted. "gatesync notify test" sends a test message.
{{if .Notify}}notify: {{q .Notify}}{{else}}# notify: https://hooks.example.com/services/ID{{end}}
# notify_after: {{.NotifyAfter}}

# How long old revisions and their content are kept.
# history:
#   keep: {{.History.Keep}}
#   revisions: {{.History.Revisions}}

# /readyz fails when a tree is further behind than this.
# ready:
#   max_lag: {{.Ready.MaxLag}}
#   # What it says when this node has heard no leader for max_lag:
#   #   serve   ready if no majority is left anywhere, else not ready
#   #   always  ready, even if only this node is cut off
#   #   drain   not ready
#   without_quorum: {{.Ready.WithoutQuorum}}

# The space that gatesync leaves free on the disks of the data directory and of the trees.
# free_reserve: {{.FreeReserve}}

# Certificates of your own PKI instead of the cluster's own CA.
{{if .TLS.Own}}tls:
  ca: {{q .TLS.CA}}
  cert: {{q .TLS.Cert}}
  key: {{q .TLS.Key}}{{else}}# tls: {ca: ca.pem, cert: node.pem, key: node.key}{{end}}
# How long a certificate of the cluster's own CA is valid. It renews itself:
# tls: {lifetime: {{.TLS.Lifetime}}}

# log:
#   level: {{.Log.Level}}    # debug, info, warn, error
#   format: {{.Log.Format}}  # text, json
`

// Text returns the settings file that Write writes.
func (c Config) Text() ([]byte, error) {
	presets := func() string { return strings.Join(manifest.Presets(), ", ") }
	t := template.Must(template.New(fileName).Funcs(template.FuncMap{"q": quote, "presets": presets}).Parse(fileText))
	var b bytes.Buffer
	err := t.Execute(&b, c)
	return b.Bytes(), err
}

// quote writes a string so that YAML reads it back, without quotation marks where
// possible.
func quote(s string) string {
	b, err := yaml.Marshal(s)
	if err != nil || bytes.Count(b, []byte("\n")) != 1 {
		return strconv.Quote(s)
	}
	return string(bytes.TrimRight(b, "\n"))
}

// Write creates the settings file of a new node. It never overwrites an existing
// file, which an operator may have prepared.
func (c Config) Write() error {
	if c.Prepared {
		return editSettings(c.DataDir, c.withTrees, nil)
	}
	text, err := c.Text()
	if err != nil {
		return fmt.Errorf("render the settings: %w", err)
	}
	f, err := os.OpenFile(Path(c.DataDir), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return fmt.Errorf("write the settings: %w", err)
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Sync(), f.Close())
}
