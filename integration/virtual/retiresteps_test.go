package virtual

import (
	"errors"
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

// This file takes machines out of the cluster and brings them back. The oracle sees no retired machine,
// so a script edits there with `secretly`, and the oracle objects if such an edit costs the others a file.

const (
	byLeave   = "leave"
	byRemoval = "remove"
)

// retire lets a node leave, or removes it while it runs.
func (s *session) retire(args []string) error {
	how, err := oneOf(args, byLeave, byRemoval)
	if err != nil {
		return err
	}

	command := []string{"leave"}
	if how == byRemoval {
		command = []string{"remove", s.node.Name}
	}
	s.oracle.begin(s.node, noDaemon)
	res := s.node.Run(command...)
	if res.Code != 0 && strings.Contains(res.Output, "saved edit") { // the machine keeps its disk, so its saved copies stay
		res = s.node.Run("leave", "--force")
	}
	if s.output = res.Output; res.Code != 0 {
		return fmt.Errorf("%s exits with %d: %s", how, res.Code, strings.TrimSpace(res.Output))
	}

	s.aliases.Store(s.node.Name, s.node)
	s.Forget(s.node)
	return nil
}

// comeBack reboots a retired machine. A removed one joins with a new token first.
func (s *session) comeBack(args []string) error {
	how, err := oneOf(args, byLeave, byRemoval)
	if err != nil {
		return err
	}

	s.stopDaemon(s.node)
	if how == byRemoval {
		if err := s.joinWithToken(s.Gateways()[0]); err != nil {
			return err
		}
	}
	if err := datadir.Dir(s.node.DataDir()).AllowReturn(); err != nil { // as `up` does, which would also run the daemon
		return err
	}
	s.powerOff(s.node)
	s.oracle.returned(s.node)
	s.Recall(s.node)
	s.boot(s.node)
	return nil
}

func (s *session) joinWithToken(member *vcluster.Node) error {
	var token string
	for word := range strings.FieldsSeq(member.Run("token").Output) {
		if strings.HasPrefix(word, "gs1-") {
			token = word
		}
	}
	if token == "" {
		return errors.New(member.Name + " prints no token")
	}

	command := []string{"join", member.Machine.IP.String(), "--token", token, "--again"}
	if s.node.Role == vcluster.Observer {
		command = append(command, "--observer")
	}
	return s.invoke(append(command, "exits", "0"), func(int) {})
}

// returned forgets the files that a retired machine has had, because the oracle has not seen what became of them.
func (o *oracle) returned(n *vcluster.Node) {
	defer o.lock()()
	o.of(n).files, o.of(n).edits = nil, nil
}

// retireAndReturn changes files on a retired machine and in the cluster, and expects that only the cluster's changes count.
func (g *generator) retireAndReturn() {
	n, how := pick(g, g.gateways...), pick(g, byLeave, byLeave, byRemoval)
	stays := g.gateways[0]
	if stays == n {
		stays = g.gateways[1]
	}
	file := func(name string) string { return artifact(g.kind, "retire-"+name) }
	deleted := file(pick(g, "{1..1}", "{1..5}", "{1..24}"))

	g.say("%s: write %s one; write %s one; write %s one; gatesync wait --timeout 2m", stays, deleted, file("edited"), file("ended"))
	g.say("settle")
	g.say("%s: retire %s; sleep %s", n, how, pick(g, "0s", "10s"))
	g.say("%s: secretly remove %s; secretly write %s outside; secretly write %s outside", n, deleted, file("edited"), file("added"))
	g.say("%s: remove %s; write %s two; gatesync wait --timeout 2m; sleep %s", stays, file("ended"), file("missed"), pick(g, "0s", "30s"))

	g.say("%s: return %s; %s", n, how, pick(g, "sleep 0s", "sleep 0s", "sleep 500ms; off; on", "sleep 2s; reboot"))
	g.say(`%s: ready-with %s one; has %s one 30s; has %s "" 30s; has %s two 30s`, n, deleted, file("edited"), file("ended"), file("missed"))
	g.say(`%s: sleep 20s; has %s one; has %s one; has %s ""`, stays, deleted, file("edited"), file("added"))
	g.say("%[1]s: gatesync held; says retire-added; secretly remove %[2]s", n, file("added"))
	g.say("settle")
}
