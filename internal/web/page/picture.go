package page

import (
	"cmp"
	"math"
	"slices"

	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/node/status"
)

// picture is the drawing of the members: the leader in the middle, the others around it, and
// a line from each node to the one that it follows.
type picture struct {
	Width, Height int
	Nodes         []dot
	Lines         []line
	Many          []dot // observers without a name, when there are too many for all names
}

// dot is one member.
type dot struct {
	X, Y, Radius float64
	Name, Says   string
	Level        overview.Level
	Leads, Down  bool
}

// line leads from a member to the one that feeds it.
type line struct {
	X1, Y1, X2, Y2 float64
	Level          overview.Level
	Down           bool
}

const (
	pictureWidth    = 420
	maxNamedMembers = 8  // so many members around the leader have a name
	perRow          = 24 // small dots
)

// draw places the members of a status.
func draw(o *overview.Overview) picture {
	s := o.Status
	members := slices.Clone(s.Members)
	rank := map[string]int{"follower": 1}
	slices.SortStableFunc(members, func(a, b status.MemberStatus) int { // observers last
		return cmp.Or(cmp.Compare(rank[a.Role], rank[b.Role]), cmp.Compare(a.Name, b.Name))
	})
	p := picture{Width: pictureWidth}
	at := map[string]int{}
	var around []status.MemberStatus
	for _, m := range members {
		if m.ID == s.Leader {
			at[m.ID] = len(p.Nodes)
			p.Nodes = append(p.Nodes, newDot(o, m))
		} else {
			around = append(around, m)
		}
	}
	rest := around[min(maxNamedMembers, len(around)):]
	around = around[:len(around)-len(rest)]
	center, places := ring(len(around))
	for i := range p.Nodes {
		p.Nodes[i].X, p.Nodes[i].Y = center.x, center.y
	}
	for i, m := range around {
		d := newDot(o, m)
		d.X, d.Y = places[i].x, places[i].y
		at[m.ID] = len(p.Nodes)
		p.Nodes = append(p.Nodes, d)
	}
	for _, m := range around {
		p.follow(at, m.ID, o.Upstream(m))
	}
	bottom := center.y
	for _, n := range p.Nodes {
		bottom = max(bottom, n.Y)
	}
	for i, m := range rest {
		d := newDot(o, m)
		d.Radius, d.X, d.Y = 5, float64(22+i%perRow*16), bottom+66+float64(i/perRow*16)
		p.Many = append(p.Many, d)
	}
	if n := len(p.Many); n > 0 {
		bottom = p.Many[n-1].Y - 30
	}
	p.Height = int(bottom) + 52
	return p
}

// follow adds the line from a member to the node that it follows. at has the places of the
// members in Nodes.
func (p *picture) follow(at map[string]int, id, upstream string) {
	from, ok := at[upstream]
	if !ok {
		return
	}
	a, b := p.Nodes[from], p.Nodes[at[id]]
	// The line begins and ends beside the dots.
	long := math.Hypot(b.X-a.X, b.Y-a.Y)
	dx, dy := (b.X-a.X)/long, (b.Y-a.Y)/long
	p.Lines = append(p.Lines, line{a.X + dx*(a.Radius+5), a.Y + dy*(a.Radius+5),
		b.X - dx*(b.Radius+5), b.Y - dy*(b.Radius+5), b.Level, b.Down})
}

type point struct{ x, y float64 }

// ring returns the place of the leader, and those of n members around it.
func ring(n int) (center point, places []point) {
	const middle = pictureWidth / 2
	switch n {
	case 0:
		return point{middle, 40}, nil
	case 1:
		return point{middle - 90, 40}, []point{{middle + 90, 40}}
	case 2:
		return point{middle, 40}, []point{{middle - 110, 135}, {middle + 110, 135}}
	}
	center = point{middle, 140}
	turn := -math.Pi / 2
	if n%2 == 0 {
		turn += math.Pi / float64(n)
	}
	for i := range n {
		sin, cos := math.Sincos(turn + 2*math.Pi*float64(i)/float64(n))
		places = append(places, point{math.Round(center.x + 155*cos), math.Round(center.y + 108*sin)})
	}
	return center, places
}

func newDot(o *overview.Overview, m status.MemberStatus) dot {
	state := o.Member(m)
	d := dot{Name: m.Name, Radius: 9, Level: state.Level, Says: state.Says, Leads: m.ID == o.Status.Leader, Down: !m.Alive}
	if d.Leads {
		d.Radius = 13
	}
	switch {
	case m.ID != o.Status.Node.ID:
	case state.Says == "current":
		d.Says = "this node"
	default:
		d.Says += " · this node"
	}
	return d
}

// maxLabel is how many characters of a name have room below a dot.
const maxLabel = 15

// short returns a name that has room below a dot.
func short(name string) string {
	r := []rune(overview.Name(name))
	if len(r) <= maxLabel {
		return string(r)
	}
	return string(r[:maxLabel-5]) + "…" + string(r[len(r)-4:])
}
