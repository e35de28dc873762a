// Package rollout is the room for the question: which gateway loads a change, and when? It has no code of its own.
//
//	handover  which gateways leave the balancer for a release, and when they return
//	lostedit  which edits that were taken back or overwritten a command reports, and fails for
//	planner   what the trees of one gateway propose, place and load next
//	serving   whether a gateway serves, is on its way, is out of service or fails
//	takeback  which changes a failed trial or a refused release takes back, and what became of a change
//	turn      when a gateway may stop so that another one serves, and when the balancers have dropped it
//	wayback   which revisions a person reverts after a gateway has refused a file
package rollout
