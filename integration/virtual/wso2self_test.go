package virtual

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/vcluster"
)

func TestOracleNoticesANeedlessDeployment(t *testing.T) {
	t.Parallel()
	vcluster.Run(t, func(t *testing.T, c *vcluster.Cluster) {
		if err := c.Form(vcluster.MicroIntegrator, 1); err != nil {
			t.Fatal(err)
		}
		const car = "server/carbonapps/a.car"
		o, n := newOracle(c), c.Nodes()[0]
		s := &session{play: &play{Cluster: c, oracle: o}, node: n}
		o.settled()

		s.run(line{node: n.Name, steps: [][]string{{"write", car, "one"}, {"sleep", "20s"}, {"write", car, "one"}, {"sleep", "20s"}}})
		if o.checkRepeats(); len(o.violations) > 0 {
			t.Errorf("a user may write the same again: %v", o.violations)
		}

		if err := n.Write(car, contentOf(car, "one")); err != nil { // the oracle does not learn of this
			t.Error(err)
		}
		time.Sleep(20 * time.Second)
		if o.checkRepeats(); len(o.violations) != 1 || o.violations[0].rule != ruleOnce {
			t.Errorf("the oracle reports %v", o.violations)
		}
	})
}
