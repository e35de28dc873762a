# Settings of one gatesync node. Restart the daemon after a change.
# Flags override these keys for one run; GATESYNC_* variables (for example
# GATESYNC_LOG_LEVEL=debug) stand in between.

# How people call this node.
name: gw1

# The one port for everything between nodes.
listen: 10.0.0.1:7946
# What other nodes dial, where that is not the address above (NAT, containers).
# advertise: gw1.example.com:7946
# Any members' addresses: used when every remembered address has changed.
seeds:
  - 10.0.0.2:7946

# /healthz, /readyz and /metrics; "" switches them off.
http: 127.0.0.1:7947

# The directories that are kept the same on every node.
trees:
  - name: server
    path: /opt/gw/deployment/server
    preset: wso2   # what is ignored: plain, wso2
    ignore:
      - '*.tmp'
      - 'a: #b'
      - ~x
    storage: auto   # auto, local, direct: whether other nodes have the very same directory, on a mount
    # write: any   # any, never: this tree only (see below)
    # edits: repair
    # nudge: true   # wake local file watchers when another node has changed a file there
    # mode_mask: 0002   # permission bits to take away
  - name: conf
    path: /etc/gw conf
    preset: plain   # what is ignored: plain, wso2
    # ignore: ["*.tmp", "logs/"]
    # storage: auto   # auto, local, direct: whether other nodes have the very same directory, on a mount
    write: never   # any, never: this tree only (see below)
    edits: report
    # nudge: true   # wake local file watchers when another node has changed a file there
    # mode_mask: 0002   # permission bits to take away

# A directory on a mount (NFS) that other members name too: content travels over
# it while it is well, and is pushed otherwise. It keeps nothing.
share: /mnt/nfs/exchange

# The command, with its options, by which this node reaches targets over ssh.
# ssh: ssh

# How much content this node sends in a second, to all others together; small
# files go first. gatesync push keeps to it too.
# limit: 10MB/s

# Whether gateways beside this node may edit its trees: any, or never. Where they
# may not an edit is never proposed: it is repaired (what is committed is put back
# at once, and the edit is kept aside), or only reported (it stands, and gives way
# when the path's next revision comes).
# write: any
# edits: repair

# Deletions beyond this are held until somebody approves them: more than so
# many entries and more than so many percent of the tree, within a minute.
guard:
  max_delete:
    count: 20
    percent: 30

# Full scans are the watcher's safety net.
# scan_interval: 1m

# All content in the data directory is read again within so long, to find what
# the disk has lost before somebody needs it; 0 switches it off.
# scrub: 7d

# How many nodes vote in Raft: 1, 3, 5 or 7. Further nodes follow.
# voters: 5
# Members of Raft: who joins then through this node is a follower, which is fed
# the log by another node. 0: no limit.
# members_max: 7
# A voter that has been silent for this long gives its vote to a node that can
# replace it; 0: never. It stays a member. The leader's settings count.
# reap_after: 10m

# Old revisions and their content are kept this long.
# history:
#   keep: 30d
#   revisions: 100000

# /readyz fails when a tree is further behind than this.
# ready:
#   max_lag: 30s

# Space that gatesync leaves free on the disks of the data directory and of the trees.
# free_reserve: 256MB

# Certificates of your own PKI instead of the cluster's own CA.
# tls: {ca: ca.pem, cert: node.pem, key: node.key}
# Those of the cluster's own CA renew themselves; this long does one live:
# tls: {lifetime: 365d}

# log:
#   level: info    # debug, info, warn, error
#   format: text  # text, json
