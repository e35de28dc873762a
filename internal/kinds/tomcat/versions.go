package tomcat

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// This file orders the versions of an application as Tomcat does, and chooses the next one. It reads no disk.

var _ kind.Versioning = Gateway{}

const (
	versionMark  = "##"
	firstVersion = "0001"
)

// counter matches the number at the end of a version that can be raised. A shorter one would soon need another digit.
var counter = regexp.MustCompile(`(?:^|-)(\d{3,18})$`)

// versionOf returns the version in the name of a WAR or a folder, or "". Tomcat compares these as strings.
func versionOf(p manifest.Path) string {
	_, version, _ := strings.Cut(string(folderOf(p)), versionMark)
	return version
}

// applicationOf returns what all versions of a WAR or a folder share.
func applicationOf(p manifest.Path) string { return contextPathOf(folderOf(p)) + "/" }

// versionAfter returns a version that sorts after another one.
func versionAfter(latest string) string {
	if latest == "" {
		return firstVersion
	}

	if m := counter.FindStringSubmatch(latest); m != nil {
		number, _ := strconv.ParseInt(m[1], 10, 64) // it has few enough digits
		if raised := fmt.Sprintf("%0*d", len(m[1]), number+1); len(raised) == len(m[1]) {
			return strings.TrimSuffix(latest, m[1]) + raised
		}
	}
	return latest + "-" + firstVersion
}

// ApplicationOf implements kind.Versioning.
func (Gateway) ApplicationOf(file manifest.Path) string {
	if !isWAR(file) {
		return ""
	}
	return applicationOf(file)
}

// Outranks implements kind.Versioning.
func (Gateway) Outranks(later, earlier manifest.Path) bool {
	return applicationOf(later) == applicationOf(earlier) && versionOf(later) > versionOf(earlier)
}

// HasVersion implements kind.Versioning.
func (Gateway) HasVersion(file manifest.Path) bool {
	return isWAR(file) && strings.Contains(string(file), versionMark)
}

// VersionsOf implements kind.Versioning. A folder with the name of a WAR does not count, because no node writes it.
func (Gateway) VersionsOf(file manifest.Path, files *manifest.Manifest) (versions []manifest.Path) {
	application := applicationOf(file)
	for p, n := range files.All {
		if p.Dir() != "" || applicationOf(p) != application {
			continue
		}
		isOwnFolder := n.Entry.IsDir() && files.Entry(p+".war").Absent()
		if isWAR(p) || isOwnFolder {
			versions = append(versions, p)
		}
	}

	slices.SortStableFunc(versions, func(a, b manifest.Path) int { return cmp.Compare(versionOf(a), versionOf(b)) })
	return versions
}

// NextVersion implements kind.Versioning.
func (g Gateway) NextVersion(file manifest.Path, files *manifest.Manifest, used map[manifest.Path]bool) (manifest.Path, error) {
	switch {
	case !isWAR(file):
		return "", errors.New("only a WAR at the top of the tree has versions")
	case g.HasVersion(file):
		return "", errors.New("its name has a version already: remove that from the name")
	}

	latest := ""
	for _, earlier := range g.VersionsOf(file, files) {
		if !isWAR(earlier) || files.Entry(earlier).Kind != manifest.File {
			return "", fmt.Errorf("the application is the %s %s now: first release it as a WAR, with --remove %s",
				files.Entry(earlier).Kind, text.Path(string(earlier)), text.Quote(string(earlier)))
		}
		latest = versionOf(earlier)
	}

	for {
		latest = versionAfter(latest)
		next := folderOf(file) + manifest.Path(versionMark+latest+path.Ext(string(file)))
		if !used[next] {
			return next, nil
		}
	}
}

// latestVersions has the latest version of each application among some WARs or folders.
type latestVersions map[string]string

func (l latestVersions) add(p manifest.Path) {
	application := applicationOf(p)
	l[application] = max(l[application], versionOf(p))
}

// outranks reports whether Tomcat gives the new clients of a WAR or folder to one of them.
func (l latestVersions) outranks(p manifest.Path) bool { return l[applicationOf(p)] > versionOf(p) }

// warIndex has the WARs among some files. It is immutable.
type warIndex struct {
	files  *manifest.Manifest
	wars   []manifest.Path
	latest latestVersions
}

func newWARIndex(files *manifest.Manifest) *warIndex {
	index := &warIndex{files: files, latest: latestVersions{}}
	for p := range files.All {
		if isWAR(p) {
			index.wars = append(index.wars, p)
			index.latest.add(p)
		}
	}
	return index
}
