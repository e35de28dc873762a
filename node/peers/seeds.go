package peers

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/periodic"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// seedInterval keeps questions to seeds that are down rare.
const seedInterval = 2 * time.Second

// Seeds says hello at fixed addresses while too few members answer. So a node finds the
// cluster again after all remembered addresses have changed. It works on one goroutine.
type Seeds struct {
	Addresses []string
	Dial      addressDialer
	Peers     *Heartbeats
	Logger    *slog.Logger
}

// addressDialer connects to whichever member is at an address.
type addressDialer interface {
	DialAddr(ctx context.Context, addr string) (*grpc.ClientConn, cluster.NodeID, error)
}

func (s *Seeds) Run(ctx context.Context) error {
	periodic.Every(ctx, seedInterval, func() {
		if s.Peers.lonely() {
			for _, addr := range s.Addresses {
				if err := s.ask(ctx, addr); err != nil {
					s.Logger.Debug("a seed does not answer", "addr", addr, "err", err)
				}
			}
		}
	})
	return nil
}

func (s *Seeds) ask(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, HelloTimeout)
	defer cancel()
	conn, at, err := s.Dial.DialAddr(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	if at == s.Peers.cfg.Self {
		return nil // a seed may be this node itself
	}
	res, err := pb.NewClusterClient(conn).Hello(ctx, s.Peers.HelloRequest(ctx))
	if err != nil {
		return err
	}
	if _, known := s.Peers.cfg.Book.Address(at); !known {
		// The member answers here. Its own announcement follows with a greater epoch.
		s.Peers.cfg.Book.Learn(cluster.Member{ID: at, Address: addr})
	}
	return s.Peers.Hear(at, res.GetState(), res.GetMembers())
}
