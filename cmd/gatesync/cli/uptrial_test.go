package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/testbed/daemontest"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

const mockServerDir = "apim/repository/deployment/server"

func TestForegroundUpTriesItsGateway(t *testing.T) {
	t.Parallel()
	s := newSecretTrial(t)
	s.putFiles(t, mockServerDir+"/synapse-configs/default/api/a.xml", "<a>")
	cmd := exec.Command(os.Args[0], "up", "--data-dir", s.path("gw1"), "--name", "gw1", "--listen", s.addr, "--http", "",
		"--gateway", "wso2="+s.path("apim"), "--health", "true")
	cmd.Env = append(os.Environ(), asProgram)
	t.Cleanup(daemontest.Start(t, cmd, s.path("log")).Kill)
	s.eventually("the self-test ends", func() error { // its result depends on time limits
		log, err := os.ReadFile(s.path("log"))
		if !strings.Contains(string(log), `msg="the self-test `) || strings.Contains(string(log), "self-test could not run") {
			return errors.Join(err, errors.New(string(log)))
		}
		t.Logf("%s", log)
		return nil
	})
	s.eventually("the daemon keeps running, and names its gateway", func() error {
		got, err := (&app{dataDir: s.path("gw1")}).settings(t.Context(), false)
		if len(got.ClusterTrees) == 0 || got.ClusterTrees[0].Gateway != "wso2" {
			return errors.Join(err, errors.New("no gateway is recorded"))
		}
		return nil
	})
}

func TestAnAddedTreeGetsItsOwnHooks(t *testing.T) {
	s := newSecretTrial(t)
	gateway := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer gateway.Close()
	offset := netip.MustParseAddrPort(gateway.Listener.Addr().String()).Port() - 8280
	s.putFiles(t, mockServerDir+"/synapse-configs/a.xml", "<a/>",
		"apim/repository/conf/carbon.xml", fmt.Sprintf("<Offset>%d</Offset>", offset))
	for _, c := range []struct {
		kind, dir     string
		hooks, warned bool
	}{{"", mockServerDir, false, false}, {"wso2", "absent-" + mockServerDir, false, true}, {"wso2", mockServerDir, true, false}} {
		var said strings.Builder
		a := &app{dataDir: s.path("gw1")}
		a.Stderr = &said
		all := []status.ClusterTree{{Name: "apis", Gateway: c.kind}}
		got, hooked := a.withOwnHooks(t.Context(), config.Tree{Name: "apis", Path: s.path(c.dir)}, all)
		if hooked != c.hooks || (got.Hooks.Check != "") != c.hooks || strings.Contains(said.String(), "gets no hooks") != c.warned {
			t.Errorf("%+v: %+v, %s", c, got, &said)
		}
	}
}

// rejoiningDaemon is unavailable for its first trial.
type rejoiningDaemon struct {
	pb.UnimplementedLocalServer
	calls  atomic.Int32
	failed []string
}

func (d *rejoiningDaemon) Doctor(context.Context, *pb.DoctorRequest) (*pb.DoctorResponse, error) {
	if d.calls.Add(1) == 1 {
		return nil, grpcstatus.Error(codes.Unavailable, "the daemon stops")
	}
	return &pb.DoctorResponse{Failed: d.failed}, nil
}

func TestTheTrialOutlastsARejoin(t *testing.T) {
	for _, failed := range [][]string{nil, {"the check fails"}} {
		a, daemon, server := &app{dataDir: t.TempDir()}, &rejoiningDaemon{failed: failed}, grpc.NewServer()
		socket, err := local.ListenOn(platform.Host{}, a.dataDir)
		if err != nil {
			t.Fatal(err)
		}
		pb.RegisterLocalServer(server, daemon)
		pb.RegisterProgramServer(server, local.ProgramServer{})
		go func() { _ = server.Serve(socket) }() // it ends with Stop
		t.Cleanup(server.Stop)
		if err := a.tryDaemon(t.Context()); (err != nil) != (failed != nil) || daemon.calls.Load() != 2 {
			t.Errorf("failures %q: got %v after %d calls", failed, err, daemon.calls.Load())
		}
	}
}

func TestUpWarnsOfAddressesThatDoNotAnswer(t *testing.T) {
	server := httptest.NewServer(http.FileServer(http.Dir(t.TempDir())))
	var said strings.Builder
	var f upFlags
	f.health = server.URL
	a := &app{Program: Program{Stderr: &said}}
	if a.warnOfUnreachable(t.Context(), &f, f.settings.Advertise); said.Len() > 0 {
		t.Errorf("the URL answers: %s", &said)
	}
	f.health += "/mistyped"
	if a.warnOfUnreachable(t.Context(), &f, f.settings.Advertise); !strings.Contains(said.String(), "answers 404") {
		t.Errorf("the path is wrong: %s", &said)
	}
	said.Reset()
	server.Close()
	f.settings.Advertise = server.Listener.Addr().String()
	a.warnOfUnreachable(t.Context(), &f, f.settings.Advertise)
	if !strings.Contains(said.String(), "warning: --health") || !strings.Contains(said.String(), "no node answers at --advertise") {
		t.Errorf("neither answers: %s", &said)
	}
}
