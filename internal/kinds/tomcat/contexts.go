package tomcat

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
	"github.com/gatesync/gatesync/manifest"
)

// This file resolves what a Tomcat reads, beyond the WARs and folders that it deploys under their own names.
// Versions, restarts, unpacked folders and removals all depend on the result of resolve.

// origin is where Tomcat finds a context.
type origin uint8

const (
	inServerXML  origin = iota // Tomcat deploys it only at its start, and does not start without its files
	inDescriptor               // a file in conf/ENGINE/HOST
	inLink                     // a link in the appBase
)

// declaration is a context as it is written.
type declaration struct {
	declaredContext
	origin origin
	name   manifest.Path // as that of a folder, like ROOT or shop#v2
	file   string        // the descriptor or the link
}

// String names the declaration for an operator.
func (d declaration) String() string {
	switch d.origin {
	case inDescriptor:
		return "the descriptor " + d.file
	case inLink:
		return "the link " + d.file
	}
	return fmt.Sprintf("the Context with the path %q in server.xml", d.Path)
}

// webContext is a declaration with the files that Tomcat reads for it.
type webContext struct {
	declaration
	isOfTree bool   // the tree is the appBase of its Host
	source   string // the absolute docBase, with its links
	// reads has the entries of the tree, at any depth, that lie on the way to its files. They need not exist.
	reads []manifest.Path
	// isUnpacked is set if Tomcat unpacks a WAR for it, into the folder of its name in the appBase of its Host.
	isUnpacked bool
	// hasOwnSource is set if its docBase is that folder, or the WAR beside it.
	hasOwnSource bool
}

// readsApplication reports whether the context needs a WAR or a folder, in either form.
func (c webContext) readsApplication(p manifest.Path) bool {
	return slices.ContainsFunc(c.reads, func(read manifest.Path) bool { return folderOf(read) == folderOf(p) })
}

// resolve follows a declaration of the Host of d as Tomcat does. The tree is that of in.
func (in installation) resolve(d installation, declared declaration) webContext {
	appBase, tree := d.appBase(), realpath.Of(in.treeDir())
	own := filepath.Join(appBase, string(declared.name))
	c := webContext{declaration: declared, isOfTree: realpath.Of(appBase) == tree}
	c.source = system.Absolute(appBase, cmp.Or(declared.DocBase, own))

	isInAppBase := system.IsBelow(realpath.Of(appBase), realpath.Of(c.source))
	if declared.origin == inDescriptor && isInAppBase { // Tomcat ignores such a docBase
		c.source = own
	}
	c.hasOwnSource = c.source == own || c.source == own+".war"

	// A docBase in the appBase also stands for the WAR of that name.
	paths := []string{c.source}
	isArchive := strings.EqualFold(filepath.Ext(c.source), ".war")
	hasArchiveBeside := !isArchive && system.IsBelow(appBase, c.source) && declared.origin != inLink && system.Exists(c.source+".war")
	if hasArchiveBeside {
		paths = append(paths, c.source+".war")
	}
	c.isUnpacked = (isArchive || hasArchiveBeside) && !isFalse(d.host.UnpackWARs) && !isFalse(declared.UnpackWAR)

	for _, set := range declared.Resources.Sets {
		if set.Base != "" {
			paths = append(paths, in.launch.absolute(in.base, set.Base))
		}
	}
	for _, path := range paths {
		c.reads = lists.AppendNew(c.reads, entriesOnWay(tree, path)...)
	}
	if variable.MatchString(declared.DocBase) { // its value is unknown, so it may lead into the tree
		c.reads = lists.AppendNew(c.reads, manifest.Path(filepath.Base(c.source)))
	}
	return c
}

// entriesOnWay returns the entries below a directory through which a path leads. The directory has no links.
func entriesOnWay(dir, path string) (entries []manifest.Path) {
	realpath.Until(path, func(next string) bool {
		if below, isBelow := system.Below(dir, next); isBelow && below != "." {
			entries = append(entries, manifest.Path(below))
		}
		return false
	})
	return entries
}

// resolveAll resolves some declarations of each Host of each Service.
func (in installation) resolveAll(sources ...func(installation) []declaration) (contexts []webContext) {
	for _, d := range in.eachHost() {
		for _, declarationsOf := range sources {
			for _, declared := range declarationsOf(d) {
				contexts = append(contexts, in.resolve(d, declared))
			}
		}
	}
	return contexts
}

// contexts returns all of them. It lists the folders of the descriptors, which looks like a poll to a pollWatch.
func (in installation) contexts() []webContext {
	return in.resolveAll(installation.declaredInServerXML, installation.declaredInDescriptors, installation.declaredByLinks)
}

// contextsOfStart returns those of server.xml.
func (in installation) contextsOfStart() []webContext {
	return in.resolveAll(installation.declaredInServerXML)
}

// contextsOfFolder returns those that conf declares with the name of a folder of the tree. It lists no folder.
func (in installation) contextsOfFolder(dir manifest.Path) []webContext {
	named := func(d installation) []declaration {
		hasName := func(declared declaration) bool { return declared.name == dir }
		if found := lists.Filter(d.declaredInServerXML(), hasName); len(found) > 0 {
			return found // Tomcat skips a descriptor of the same name
		}
		return d.declaredInDescriptor(dir)
	}
	return lists.Filter(in.resolveAll(named), func(c webContext) bool { return c.isOfTree })
}

func (in installation) declaredInServerXML() []declaration {
	return lists.Map(in.host.Contexts, func(c declaredContext) declaration {
		return declaration{declaredContext: c, origin: inServerXML, name: folderOf(warOf(strings.TrimSuffix(c.Path, "/")))}
	})
}

func (in installation) declaredInDescriptors() (found []declaration) {
	entries, _ := os.ReadDir(in.descriptorDir()) // Tomcat makes the folder at its first start
	for _, e := range entries {
		if name, isDescriptor := strings.CutSuffix(e.Name(), ".xml"); isDescriptor {
			found = append(found, in.declaredInDescriptor(manifest.Path(name))...)
		}
	}
	return found
}

// declaredInDescriptor returns the declaration in the descriptor of a name, or none if there is no such file.
func (in installation) declaredInDescriptor(name manifest.Path) []declaration {
	file := filepath.Join(in.descriptorDir(), string(name)+".xml")
	if _, err := os.Lstat(file); err != nil {
		return nil
	}

	var c declaredContext
	_ = xmlcheck.NewDecoder(strings.NewReader(system.ContentOf(file))).Decode(&c) // unreadSettings reports a broken one
	return []declaration{{declaredContext: c.expand(in.conf.values), origin: inDescriptor, name: name, file: file}}
}

func (in installation) declaredByLinks() (found []declaration) {
	entries, _ := os.ReadDir(in.appBase()) // Tomcat deploys nothing from an appBase that is missing
	for _, e := range entries {
		p, file := manifest.Path(e.Name()), filepath.Join(in.appBase(), e.Name())
		if e.Type()&fs.ModeSymlink != 0 && !in.ignores(p) {
			found = append(found, declaration{declaredContext: declaredContext{DocBase: file}, origin: inLink, name: folderOf(p), file: file})
		}
	}
	return found
}

// hasOtherSource reports whether conf gives the context of a folder a docBase other than that folder or the WAR beside it.
func (in installation) hasOtherSource(dir manifest.Path) bool {
	return slices.ContainsFunc(in.contextsOfFolder(dir), func(c webContext) bool { return !c.hasOwnSource })
}

// unpacksOtherWAR reports whether Tomcat fills a folder of the tree from a WAR that has another name, or lies elsewhere.
func (in installation) unpacksOtherWAR(dir manifest.Path) bool {
	return slices.ContainsFunc(in.contextsOfFolder(dir), func(c webContext) bool { return c.isUnpacked && !c.hasOwnSource })
}

// pinnedBy returns the entries of the tree that a context needs, and that Tomcat also deploys under their own names.
// It deletes such an entry when a later version of it runs.
func (in installation) pinnedBy(c webContext) []manifest.Path {
	return lists.Filter(c.reads, func(p manifest.Path) bool {
		isOwn := c.isOfTree && folderOf(p) == c.name
		return p.Dir() == "" && !isOwn && in.deploys(p) && !in.declares(p)
	})
}
