package peers

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/base/pulse"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport/stall"
)

const (
	// seedInterval keeps questions to seeds that are down rare.
	seedInterval = 2 * time.Second
	// detourInterval is the time between questions while only a few members cannot be reached.
	detourInterval = 15 * time.Second
	resolveTimeout = 3 * time.Second
	// maxSeedsOfName is how many addresses of one name are asked in one round.
	maxSeedsOfName = 5
)

// Seeds says hello at fixed addresses at the start, and while too few members answer. So a node finds the
// cluster again after all remembered addresses have changed. It also finds a member whose
// announced address does not work from here. It works on one goroutine.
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
	var asked time.Time
	periodic.Every(ctx, seedInterval, func() {
		if asked.IsZero() || s.Peers.lonely() || s.Peers.cfg.Book.lacksDetour() && time.Since(asked) >= detourInterval {
			for _, seed := range s.Addresses {
				for _, addr := range SeedAddresses(ctx, seed) {
					pulse.Busy(ctx, pulse.Short)
					if err := s.ask(ctx, addr); err != nil {
						s.Logger.Debug("a seed does not answer", "addr", addr, "err", err)
					}
				}
			}
			asked = time.Now()
		}
	})
	return nil
}

// SeedAddresses returns the addresses to dial for a seed. A name with several addresses stands for
// several seeds.
func SeedAddresses(ctx context.Context, seed string) []string {
	ips := Resolve(ctx, seed)
	if len(ips) <= 1 {
		return []string{seed}
	}
	return lists.Map(rand.Perm(len(ips))[:min(len(ips), maxSeedsOfName)], func(i int) string { return ips[i].String() })
}

// Resolve returns the sorted addresses of a HOST:PORT, or none if the name does not resolve. It
// returns IPv6 addresses only if there is no IPv4 address, so that a machine with both counts once.
func Resolve(ctx context.Context, address string) (all []netip.AddrPort) {
	host, port, err := net.SplitHostPort(address)
	number, portErr := strconv.ParseUint(port, 10, 16)
	if err != nil || portErr != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // dialing the name reports the error
	hasIPv4 := slices.ContainsFunc(ips, func(ip netip.Addr) bool { return ip.Unmap().Is4() })
	for _, ip := range ips {
		if ip = ip.Unmap(); ip.Is4() == hasIPv4 {
			all = append(all, netip.AddrPortFrom(ip, uint16(number)))
		}
	}
	slices.SortFunc(all, netip.AddrPort.Compare)
	return slices.Compact(all)
}

func (s *Seeds) ask(ctx context.Context, addr string) error {
	ctx, cancel := stall.WithTimeout(ctx, HelloTimeout)
	defer cancel()
	conn, at, err := s.Dial.DialAddr(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	stall.Progress(ctx)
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
	s.Peers.cfg.Book.foundAtSeed(at, addr)
	return s.Peers.Hear(at, res.GetState(), res.GetMembers())
}
