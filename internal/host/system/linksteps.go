package system

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// Unlinked is a tree whose path must become a link before a node can switch it.
type Unlinked struct {
	Tree, Path string
	HasInside  bool // the mounts are inside it; otherwise it is a mount point
}

// LinkSteps returns one shell command that does so for some trees, and stops at the first step that fails.
// services are stopped meanwhile.
func LinkSteps(services []string, trees ...Unlinked) string {
	var steps []string
	control := func(verb string) {
		if len(services) > 0 {
			steps = append(steps, "systemctl "+verb+" "+strings.Join(services, " "))
		}
	}

	control("stop")
	steps = append(steps, "cp --backup=numbered /etc/fstab /etc/fstab.before-gatesync")
	for _, t := range trees {
		steps = append(steps, t.steps(mounttable.All())...)
	}
	control("start")
	return "    " + strings.Join(steps, " &&\n    ")
}

func (t Unlinked) steps(mounted []vfs.Mount) []string {
	path := text.Quote(t.Path)
	if t.HasInside { // the mounts move with the directory
		moved := t.Path + ".nfs"
		return []string{
			"mv -T " + path + " " + text.Quote(moved), "ln -s " + text.Quote(moved) + " " + path,
			editFstab(t.Path, moved), "systemctl daemon-reload",
		}
	}

	unmount := "umount " + path
	if slices.ContainsFunc(mounted, func(m vfs.Mount) bool { return m.Point == t.Path && m.Type == "autofs" }) {
		unmount = `systemctl stop "$(systemd-escape --path --suffix=automount ` + path + `)"`
	}
	point := filepath.Join("/mnt/gatesync", t.Tree)
	return []string{
		unmount, "mv -T " + path + " " + text.Quote(t.Path+".unused"), "mkdir -p " + text.Quote(point),
		"ln -s " + text.Quote(point) + " " + path, editFstab(t.Path, point), "systemctl daemon-reload", "mount " + text.Quote(point),
	}
}

// editFstab returns the command that moves the mount points at and below a directory.
func editFstab(from, to string) string {
	asInFstab := strings.NewReplacer(" ", `\040`, "\t", `\011`).Replace
	pattern := strings.ReplaceAll(regexp.QuoteMeta(asInFstab(from)), ",", `\,`)
	replacement := strings.NewReplacer(`\`, `\\`, "&", `\&`, ",", `\,`).Replace(asInFstab(to))
	return "sed -i -E " + text.Quote(`s,(\s)`+pattern+`(/|\s),\1`+replacement+`\2,`) + " /etc/fstab"
}
