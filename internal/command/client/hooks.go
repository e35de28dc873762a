package client

import (
	"strings"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// HookRun is the result of an apply or health hook on a node. Its fields are named as in `status --json`.
type HookRun struct {
	Hook     string  `json:"hook"`
	OK       bool    `json:"ok"`
	Why      string  `json:"why,omitempty"`
	Output   string  `json:"output,omitempty"`
	Seconds  float64 `json:"seconds"`
	Revision uint64  `json:"revision"`
}

// TreeHookRun is a HookRun with its node and tree.
type TreeHookRun struct {
	Node string `json:"node"`
	Tree string `json:"tree"`
	HookRun
}

// HookRuns lists the hook results of all nodes.
func HookRuns(res *pb.WaitResponse) (runs []TreeHookRun) {
	for _, h := range res.GetHooks() {
		for _, r := range h.GetRuns() {
			runs = append(runs, TreeHookRun{h.GetNode(), h.GetTree(), HookRun{
				r.GetHook(), r.GetOk(), r.GetWhy(), strings.Join(r.GetOutput(), "\n"), r.GetSeconds(), r.GetRevision(),
			}})
		}
	}
	return runs
}
