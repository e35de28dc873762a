package wso2

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
	"github.com/gatesync/gatesync/internal/kinds/wso2/provides"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/xmlmeaning"
)

// Probe implements kind.Polling.
func (Gateway) Probe() kind.Probe {
	return kind.Probe{Name: "synapse", Demands: "the XML that WSO2 deploys is well-formed, and CARs are whole"}
}

// FileCheck returns the check of the XML files that WSO2's products deploy, and of CARs.
func (Gateway) FileCheck(dirs ...string) kind.FileCheck {
	ignore, _ := manifest.NewIgnore("wso2", manifest.Additions("wso2", nil)) // a preset is valid
	isInProduct := slices.ContainsFunc(dirs, func(dir string) bool { return carbon.HomeAround(dir) != "" })
	return fileCheck{names: lists.Map(dirs, filepath.Base), ignore: ignore, mayBeLinked: !isInProduct}
}

// ProbeSynapseIn returns an error for each deployed XML file that is not well-formed, and for each damaged CAR.
// The folders of deployedFiles may be at any depth, as those of tenants are.
// environ may have ProposedVariable. dir may be a part of the tree.
func ProbeSynapseIn(environ []string, dir string) error {
	return kind.CheckDir(Gateway{}.FileCheck(dir), dir, kind.CommittedBy(environ))
}

// deployedFiles has the files that a product reads from a folder or from below it.
var deployedFiles = []struct {
	folder, ext string
	format      kind.Format
}{
	{"carbonapps", ".car", carbonApp{}},
	{"synapse-configs", ".xml", XML{}},
	{"userstores", ".xml", XML{}},
	{"dataservices", ".dbs", proposedXML{}},
	{"eventpublishers", ".xml", proposedXML{}},
	{"eventreceivers", ".xml", proposedXML{}},
	{"eventsimulatorfiles", ".xml", proposedXML{}},
	{"event-sinks", ".xml", proposedXML{}},
	{"eventstreams", ".json", eventStream{}},
	{"axis2services", ".aar", axisArchive{}},
}

type fileCheck struct {
	names  []string         // of the tree's directory
	ignore *manifest.Ignore // what WSO2 does not deploy
	// mayBeLinked is set if the tree may be the target of a link in the product, so that the names of the folders above it are lost.
	mayBeLinked bool
}

func (c fileCheck) Skips(dir manifest.Path) bool { return c.ignore.Match(dir, true) }

func (c fileCheck) FormatOf(p manifest.Path) kind.Format {
	if c.ignore.Match(p, false) {
		return nil
	}

	ext := path.Ext(string(p))
	above := append(strings.Split(string(p), "/"), c.names...)
	for _, deployed := range deployedFiles {
		if ext == deployed.ext && slices.Contains(above, deployed.folder) {
			return deployed.format
		}
	}
	if c.mayBeLinked {
		return formatBelowLink(p)
	}
	return nil
}

// formatBelowLink returns the format of a file that the product may read through a link, or nil.
func formatBelowLink(p manifest.Path) kind.Format {
	isAtTop := p.Dir() == ""
	switch ext := path.Ext(p.Base()); {
	case ext == ".xml" && (isAtTop || deployer.IsSynapse(p.Dir().Base())):
		return linkedXML{}
	case ext == ".dbs" && isAtTop:
		return proposedXML{}
	case ext == ".car" && isAtTop:
		return linkedCAR{}
	}
	return nil
}

// linkedXML is proposedXML for a file that begins like an artifact of Synapse. Any other file passes.
type linkedXML struct{}

func (linkedXML) Judge(p manifest.Path, content io.ReaderAt, size int64, committed bool) error {
	const headSize = 4 << 10
	head, _ := io.ReadAll(io.NewSectionReader(content, 0, min(size, headSize))) // a part tells, too
	root := provides.Root(io.NewSectionReader(content, 0, size))
	if !bytes.Contains(head, []byte(provides.Namespace)) && provides.KindOfElement(root.Name.Local) == "" {
		return nil
	}
	return proposedXML{}.Judge(p, content, size, committed)
}

// linkedCAR is carbonApp for a place that earlier versions did not check, so a committed file passes.
type linkedCAR struct{}

func (linkedCAR) Judge(p manifest.Path, content io.ReaderAt, size int64, committed bool) error {
	if committed {
		return nil
	}
	return carbonApp{}.Judge(p, content, size, false)
}

// XML is the format of Synapse's files and of user stores.
type XML struct{}

// Judge returns an error if Java's parser would refuse the document.
func (XML) Judge(p manifest.Path, content io.ReaderAt, size int64, committed bool) error {
	if err := judgeXML(content, size, committed); err != nil {
		return fmt.Errorf("%s: %w", p, err)
	}
	return nil
}

// ToleratedOnEmptyNode implements kind.Tolerated.
func (XML) ToleratedOnEmptyNode() {}

// proposedXML is the format of the XML that earlier versions did not check. The other gateways have a committed file
// already, so that passes.
type proposedXML struct{}

func (proposedXML) Judge(p manifest.Path, content io.ReaderAt, size int64, committed bool) error {
	if committed {
		return nil
	}
	return XML{}.Judge(p, content, size, false)
}

// judgeXML passes a committed document that the check of earlier versions passes, because the other gateways have it already.
func judgeXML(content io.ReaderAt, size int64, committed bool) error {
	err := xmlcheck.Check(io.NewSectionReader(content, 0, size))
	if err != nil && committed && xmlmeaning.WellFormedStream(io.NewSectionReader(content, 0, size)) == nil {
		return nil
	}
	return err
}

// carbonApp is the format of a CAR.
type carbonApp struct{}

func (carbonApp) Judge(p manifest.Path, content io.ReaderAt, size int64, committed bool) error {
	if err := judgeCAR(content, size, committed); err != nil {
		return fmt.Errorf("%s: %w", p, err)
	}
	return nil
}

// judgeCAR reads the table of contents of a Carbon application, the descriptors of its artifacts, and the XML that these name.
// Of a committed one it reads only what earlier versions have checked: its own descriptors.
func judgeCAR(content io.ReaderAt, size int64, committed bool) error {
	all, err := provides.Open(content, size)
	isTooLarge := errors.Is(err, provides.ErrTooLarge)
	switch {
	case committed && isTooLarge:
		return nil
	case committed && len(all) > 0 && all[0].HasDottedNames: // earlier versions read none of its entries
		return nil
	case committed && len(all) > 0:
		return judgeArchive(all[0], true)
	case isTooLarge:
		return err
	case err != nil:
		return fmt.Errorf("not a whole CAR: %w", err)
	}

	for _, a := range all {
		if err := judgeArchive(a, false); err != nil {
			return err
		}
	}
	return nil
}

func judgeArchive(a provides.Archive, committed bool) error {
	judged := map[*zip.File]bool{}
	for _, f := range a.Files {
		if f.Name != "artifacts.xml" && path.Base(f.Name) != "artifact.xml" {
			continue
		}
		descriptor, err := judgeEntry(a, f, committed)
		if err != nil {
			return err
		}
		if committed {
			continue
		}

		for _, name := range deployedXML(descriptor) {
			named := a.File(path.Join(path.Dir(f.Name), name))
			if judged[named] {
				continue
			}
			judged[named] = true
			if _, err := judgeEntry(a, named, false); err != nil {
				return err
			}
		}
	}
	return nil
}

// judgeEntry returns an XML file of a CAR if it is well-formed. It returns nothing for one that is missing or too large.
func judgeEntry(a provides.Archive, f *zip.File, committed bool) ([]byte, error) {
	if f == nil || !fs.ValidPath(f.Name) || f.UncompressedSize64 > provides.MaxDocument {
		return nil, nil
	}

	doc, err := provides.ReadEntry(f)
	if err == nil {
		err = judgeXML(bytes.NewReader(doc), int64(len(doc)), committed)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path.Join(a.Path, f.Name), err)
	}
	return doc, nil
}

// deployedXML returns the XML files that an artifact's descriptor names. The resources of a registry, which may be
// fragments, are not among them, because the descriptor names only their list.
func deployedXML(descriptor []byte) []string {
	var artifact provides.Descriptor
	_ = provides.NewDecoder(bytes.NewReader(descriptor)).Decode(&artifact) // then it names no file, and the gateway judges

	return lists.Filter(lists.Map(artifact.Files, strings.TrimSpace), provides.IsDocument)
}
