package wso2

import (
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strings"
	"sync"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
	"github.com/gatesync/gatesync/internal/kinds/wso2/provides"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
	"github.com/gatesync/gatesync/manifest"
)

// This file tells where a CAR, a Synapse file or a data service belongs, and which files it replaces.

var _ kind.Placing = Gateway{}

// Placer implements kind.Placing. A tree outside a product counts as the super tenant's, unless its name says otherwise.
func (Gateway) Placer(name, dir string) kind.Placer {
	inside := carbon.ServerDir
	home := carbon.HomeAround(dir)
	if home != "" {
		inside = strings.TrimPrefix(filepath.Clean(dir), home+"/")
	} else if isRegistry(dir) || name == carbon.UserStoresTree || name == path.Base(carbon.TenantsDir) {
		return nil
	}
	if !strings.HasPrefix(inside, carbon.ServerDir) || strings.HasPrefix(inside, carbon.UserStoresDir) {
		return nil
	}

	exposesVersions := sync.OnceValue(func() bool { return mayExposeVersions(home) })
	return func(name string, content io.ReaderAt, size int64) (kind.Artifact, error) {
		a, err := readArtifact(name, content, size, exposesVersions)
		if err != nil {
			return a, err
		}

		a.File = name
		folder, inTree := strings.CutPrefix(path.Join(carbon.ServerDir, string(a.Folder))+"/", inside+"/")
		if !inTree {
			return a, fmt.Errorf("its folder %s is not in this tree", a.Folder)
		}
		a.Folder = manifest.Path(strings.TrimSuffix(folder, "/"))
		return a, nil
	}
}

// PlacedFolders implements kind.Placing.
func (Gateway) PlacedFolders(dir string) (folders []manifest.Path) {
	home := carbon.HomeAround(dir)
	if home == "" {
		return nil
	}

	for _, deployed := range append(lists.Map(provides.SynapseKinds(), deployer.FolderOf), deployer.CARs, deployer.DataServices) {
		whole := path.Join(home, carbon.ServerDir, string(deployed))
		if folder, inTree := strings.CutPrefix(whole, filepath.Clean(dir)+"/"); inTree {
			folders = append(folders, manifest.Path(folder))
		}
	}
	return folders
}

// mayExposeVersions reports whether a product may run two versions of a versioned CAR's APIs. In doubt it may, so nothing is removed.
func mayExposeVersions(home string) bool {
	return home == "" || carbon.ProductOf(home).MayExposeVersions(home)
}

// readArtifact gives the folder below the super tenant's directory.
func readArtifact(name string, content io.ReaderAt, size int64, exposesVersions func() bool) (kind.Artifact, error) {
	switch ext := path.Ext(name); {
	case ext == ".car":
		return placeCAR(content, size, exposesVersions)
	case ext == ".xml":
		return placeSynapseFile(content, size)
	case ext == ".dbs":
		return placeDataService(content, size)
	case strings.EqualFold(ext, ".car"), strings.EqualFold(ext, ".xml"), strings.EqualFold(ext, ".dbs"):
		why := fmt.Sprintf("the gateway ignores a file whose name ends in %s", ext)
		return kind.Artifact{}, kind.UnfitError{Cause: errors.New(why), Remedy: "rename it so that it ends in " + strings.ToLower(ext)}
	}
	return kind.Artifact{}, errors.New("its name ends neither in .car nor in .xml or .dbs")
}

// damaged returns the error for a file that is not what it should be, such as a "complete archive".
func damaged(lacks string, cause error) error {
	return kind.UnfitError{Cause: fmt.Errorf("it is no %s: %w", lacks, cause), Remedy: "build or copy it again"}
}

// requireXML returns an error if not even a lenient parser reads a document.
// The check hook judges the details, and an earlier version may have passed this file.
func requireXML(content io.ReaderAt, size int64) error {
	if xmlcheck.Check(io.NewSectionReader(content, 0, size)) == nil {
		return nil
	}
	if err := provides.NewDecoder(io.NewSectionReader(content, 0, size)).Decode(new(struct{})); err != nil {
		return damaged("well-formed XML", err)
	}
	return nil
}

func placeSynapseFile(content io.ReaderAt, size int64) (kind.Artifact, error) {
	if err := requireXML(content, size); err != nil {
		return kind.Artifact{}, err
	}

	s, err := serviceOfFile(io.NewSectionReader(content, 0, size))
	if err != nil {
		return kind.Artifact{}, err
	}
	claims := []string{s.Key()}
	return kind.Artifact{Folder: deployer.FolderOf(s.Kind), ReadsBelow: true, Name: s.Logged(), Claims: claims, Services: claims}, nil
}

// placeDataService leaves the folders below alone, because a folder is a part of the name of the services in it.
func placeDataService(content io.ReaderAt, size int64) (kind.Artifact, error) {
	if err := requireXML(content, size); err != nil {
		return kind.Artifact{}, err
	}

	root := provides.Root(io.NewSectionReader(content, 0, size))
	s := provides.ServiceIn(provides.DataServices, root)
	switch {
	case root.Name.Local != "data":
		return kind.Artifact{}, fmt.Errorf("its root element <%s> is no data service", root.Name.Local)
	case s.Name == "":
		return kind.Artifact{}, errors.New("its root element <data> has no name")
	}
	claims := []string{s.Key()}
	return kind.Artifact{Folder: deployer.DataServices, Name: s.Name, Claims: claims, Services: claims}, nil
}

// serviceOfFile returns what a loose Synapse file defines.
func serviceOfFile(document io.Reader) (provides.Service, error) {
	root := provides.Root(document)
	s := provides.ServiceIn(provides.KindOfElement(root.Name.Local), root)
	switch {
	case s.Kind == "" || root.Name.Space != provides.Namespace:
		return s, fmt.Errorf("its root element <%s> is no artifact in the namespace %s", root.Name.Local, provides.Namespace)
	case s.Name == "":
		return s, fmt.Errorf("its root element <%s> has no name", root.Name.Local)
	}
	return s, nil
}

func placeCAR(content io.ReaderAt, size int64, exposesVersions func() bool) (kind.Artifact, error) {
	car, err := provides.ReadCAR(content, size)
	switch {
	case errors.Is(err, provides.ErrTooLarge):
		return kind.Artifact{}, kind.UnfitError{Cause: err, Remedy: "split it into smaller CARs"}
	case err != nil:
		return kind.Artifact{}, damaged("complete archive", err)
	case car.Application == "":
		return kind.Artifact{}, errors.New("it has no artifacts.xml that names an application")
	}

	a := kind.Artifact{Folder: deployer.CARs, Name: car.Application, Version: car.Version, Claims: car.Claims(exposesVersions())}
	a.Services = car.ServiceClaims(exposesVersions())
	if len(car.Services) == 0 {
		a.Parts = car.Shared
	}
	return a, nil
}
