package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/base/text"
)

// listKept lists the conflicts that pushes have saved on a target.
func (a *app) listKept(on nodeChoice) error {
	list, err := target.Kept(a.dataDir)
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(k target.KeptItem) bool { return on.leavesOut(k.Tree) })
	if a.json {
		return a.printJSON(listOf(list, func(k target.KeptItem) jsonConflict {
			return jsonConflict{
				ID: k.ID, Tree: k.Tree, jsonPath: newJSONPath([]byte(k.Path)), Time: time.Unix(0, k.Time).UTC(),
				Winner: uint64(k.Winner), Size: k.Lost.Size, Why: k.Why,
			}
		}))
	}
	if len(list) == 0 {
		fmt.Fprintln(a.Stdout, "no saved copies")
		return nil
	}
	tableOf(a.Stdout, list, []string{"ID", "TREE", "TIME", "SIZE", "PATH", "WHY"}, func(k target.KeptItem) []string {
		return []string{k.ID, k.Tree, stamp(k.Time), text.Size(k.Lost.Size), text.Path(string(k.Path)), k.Why}
	})
	fmt.Fprintln(a.Stderr, a.advise("\n`gatesync conflicts show ID` prints the content; `drop ID` deletes it"))
	return nil
}

// dropKept deletes saved conflicts on a target.
func (a *app) dropKept(action string, ids []string, all bool, on nodeChoice) error {
	if action != "drop" {
		return errors.New(a.advise("this is the data directory of a target, and the next push would undo a change there: " +
			"get the content with `gatesync conflicts show ID`, and add it to the source of the pushes"))
	}
	list, err := target.Kept(a.dataDir)
	if err != nil {
		return err
	}
	paths := map[string]string{}
	for _, k := range list {
		paths[k.ID] = text.Path(string(k.Path))
		if all && !on.leavesOut(k.Tree) {
			ids = append(ids, k.ID)
		}
	}
	if len(ids) == 0 {
		fmt.Fprintln(a.textOut(), "no saved copies")
	}
	for _, id := range ids {
		if err := target.DropKept(a.dataDir, id); err != nil {
			return err
		}
		fmt.Fprintf(a.textOut(), "dropped %s  %s\n", id, paths[id])
	}
	return nil
}
