package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/backup"
	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/checkout"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/history"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/offline"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/xmlmeaning"
)

const fileKind = uint32(manifest.File)

// useBackup writes the backup of a stopped node, reads it, writes it again, and works with its newest revision.
func useBackup(ctx context.Context, cfg config.Config, dir string) {
	var written bytes.Buffer
	must(offline.Backup(ctx, cfg, "importer", &written))

	blobs := must(blob.Open(filepath.Join(dir, "restored"), blob.Options{}))
	defer func() { check(blobs.Close()) }()
	log, summary, err := backup.Read(&written, blobs.PutKnown)
	check(err)
	again := must(backup.Write(ctx, io.Discard, &pb.BackupHeader{Node: "importer"}, log.Machine.Freeze(), blobs))
	fmt.Printf("backup: revision %d with %d blobs, and again %d\n", summary.Revision, summary.Blobs, again.Blobs)

	view, _ := log.Machine.View(tree)
	copyRevision(view.Manifest, blobs, filepath.Join(dir, "copy"))
	compare(view.Manifest)
}

func copyRevision(files *manifest.Manifest, blobs *blob.Store, to string) {
	dir := must(checkout.Open(to))
	for path, node := range files.All {
		content := must(blobs.Open(node.Entry.Digest))
		check(dir.Put(path, node.Entry, content))
		check(content.Close())
	}
	check(dir.Commit())
	fmt.Printf("checkout: %s", must(os.ReadFile(filepath.Join(to, file))))
}

func entryOf(content string) manifest.Entry {
	return manifest.Entry{Kind: manifest.File, Mode: 0o644, Size: int64(len(content)), Digest: manifest.DigestOf([]byte(content))}
}

// compare compares the first version of the file with the committed one, by entries, by lines and by meaning.
func compare(committed *manifest.Manifest) {
	earlier := manifest.New()
	earlier.Set(must(manifest.ParsePath(file)), manifest.Node{Entry: entryOf(firstVersion)})
	change := history.Changes(earlier, committed)[0]

	was := history.Side{Entry: change.Old.Entry, Content: strings.NewReader(firstVersion)}
	is := history.Side{Entry: change.New, Content: strings.NewReader(secondVersion)}
	lines := must(history.Compare(change.Path, was, is)).Text
	fmt.Printf("history: %s has a new line: %t\n", change.Path, strings.Contains(lines, "+"+secondVersion))

	meaning := func(document string) string { return must(xmlmeaning.Of(strings.NewReader(document))) }
	reordered := `<api version='1' name='orders'></api>`
	fmt.Println("meaning:", meaning(firstVersion) == meaning(reordered), meaning(firstVersion) == meaning(secondVersion))
}
