package guides

import (
	"fmt"
	"time"
)

// This file has the situations in which one CAR calls a sequence of another one, and both are replaced by hand.

// dependentCARs are a library and its caller. Each release gives the sequence another name.
type dependentCARs struct{ library, caller car }

func firstDependentCARs(name string) dependentCARs {
	return dependentCARs{firstCAR(name + "lib"), firstCAR(name)}.linked()
}

func (d dependentCARs) next() dependentCARs {
	return dependentCARs{d.library.next(), d.caller.next()}.linked()
}

func (d dependentCARs) linked() dependentCARs {
	sequence := fmt.Sprint(d.library.name, "Common", d.library.answer)
	d.library.defines, d.caller.calls = sequence, sequence
	return d
}

// refusedCaller has the gateway load the new library, which lacks the sequence that the other gateway's caller needs.
func refusedCaller(g *guide) {
	old := firstDependentCARs("returns")
	next := old.next()
	next.caller.faulty = true
	next.caller.pack(g)
	next.library.pack(g)

	replaceDependentCARs(g, old, fmt.Sprintf("cp %s %s .", next.caller.source(), next.library.source()), old.library.defines)
}

// cutOffLibrary has the gateway load the new caller. The library cannot be read, so nothing tells that it defines the sequence.
func cutOffLibrary(g *guide) {
	old := firstDependentCARs("refunds")
	next := old.next()
	next.caller.pack(g)
	next.library.pack(g)

	copies := fmt.Sprintf("head -c 300 %s >%s; cp %s .", next.library.source(), next.library.file(), next.caller.source())
	replaceDependentCARs(g, old, copies, next.library.defines)
}

// replaceDependentCARs runs some faulty copies on the first host. The second must serve the old release until they are corrected.
func replaceDependentCARs(g *guide, old dependentCARs, copies, missing string) {
	gw1, gw2 := g.Hosts[0], g.Hosts[1]
	deployCARs(g, old.library, old.caller)
	spared := record(g, gw2, old.caller.url(), time.Second)

	const enter = "cd " + integratorCARs + "; "
	if err := gw1.RunAs("wso2", enter+"rm "+old.library.file()+" "+old.caller.file()+"; "+copies).Err(); err != nil {
		g.t.Fatal(err)
	}
	holds(g, gw1, "gatesync wait --timeout 4m", "gatesync restore")
	gw1.Must(g.t, "gatesync held --all | grep 'would lack a part that is in use: "+missing+"'")
	time.Sleep(2 * stockPoll) // a file that has reached the other host would show by then
	if !spared.answers().only(version(old.caller.answer)) {
		g.t.Errorf("the other gateway has not kept the earlier release: %s", spared)
	}

	next := old.next()
	next.caller.pack(g)
	next.library.pack(g)
	correction := fmt.Sprintf("for f in %s %s; do cmp -s $f ${f##*/} || cp $f .; done", next.library.source(), next.caller.source())
	if err := gw1.RunAs("wso2", enter+correction).Err(); err != nil {
		g.t.Fatal(err)
	}
	gw1.Must(g.t, "gatesync wait --timeout 4m")
	expectServed(g, next.library, next.caller)
	expectOnlyVersion(g, next.library)
	expectOnlyVersion(g, next.caller)
}
