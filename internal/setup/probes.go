package setup

import (
	"archive/zip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/xmlmeaning"
)

// ProbeSynapse returns an error for each XML file below a directory synapse-configs or userstores that is not
// well-formed, and for each damaged CAR. The directories may be at any depth, as those of tenants are.
func ProbeSynapse(dir string) error {
	ignore, err := manifest.NewIgnore("wso2", manifest.Additions("wso2", nil))
	if err != nil {
		return err
	}
	var broken []error
	tree := os.DirFS(dir)
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		ignored := ignore.Match(manifest.Path(name), d.IsDir())
		if ignored && d.IsDir() {
			return fs.SkipDir
		}
		above := strings.Split(path.Join(filepath.Base(dir), name), "/")
		switch ext := path.Ext(name); {
		case ignored || !d.Type().IsRegular():
		case ext == ".car" && slices.Contains(above, "carbonapps"):
			err = probeCAR(filepath.Join(dir, name))
		case ext == ".xml" && (slices.Contains(above, "synapse-configs") || slices.Contains(above, "userstores")):
			err = probeXML(tree, name)
		}
		if err != nil {
			broken = append(broken, fmt.Errorf("%s: %w", name, err))
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read %s: %w", dir, err)
	}
	return errors.Join(broken...)
}

func probeXML(dir fs.FS, name string) error {
	doc, err := fs.ReadFile(dir, name)
	if err != nil {
		return err
	}
	return xmlmeaning.WellFormed(doc)
}

// maxDescriptor bounds what probeCAR unpacks of one file.
const maxDescriptor = 4 << 20

// probeCAR reads the table of contents of a Carbon application, and the descriptors of its artifacts.
func probeCAR(file string) error {
	car, err := zip.OpenReader(file)
	if err != nil {
		return fmt.Errorf("not a whole CAR: %w", err)
	}
	defer car.Close()
	for _, f := range car.File {
		descriptor := f.Name == "artifacts.xml" || path.Base(f.Name) == "artifact.xml"
		if descriptor && fs.ValidPath(f.Name) && f.UncompressedSize64 <= maxDescriptor {
			if err := probeXML(car, f.Name); err != nil {
				return fmt.Errorf("%s: %w", f.Name, err)
			}
		}
	}
	return nil
}

// ProbeWARs returns an error for each WAR in a directory whose table of contents cannot be read. That
// table is at the end of the file, so a WAR that was cut off has none.
func ProbeWARs(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var broken []error
	for _, e := range entries {
		if !e.Type().IsRegular() || !strings.EqualFold(filepath.Ext(e.Name()), ".war") {
			continue
		}
		war, err := zip.OpenReader(filepath.Join(dir, e.Name()))
		if err == nil {
			err = war.Close()
		}
		if err != nil {
			broken = append(broken, fmt.Errorf("%s is not a whole WAR: %w", e.Name(), err))
		}
	}
	return errors.Join(broken...)
}

// ProbeHTTP returns an error unless a URL answers with a status below 500.
func ProbeHTTP(ctx context.Context, url string) error {
	status, err := statusOf(ctx, url)
	if err == nil && status >= http.StatusInternalServerError {
		return fmt.Errorf("%s answers %d %s", url, status, http.StatusText(status))
	}
	return err
}

// statusOf asks a URL, without a proxy and without following a redirect. It accepts any certificate,
// because it sends no secret and a gateway's certificate does not name its loopback address.
func statusOf(ctx context.Context, url string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	t := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // see above
	defer t.CloseIdleConnections()
	res, err := t.RoundTrip(req)
	if err != nil {
		return 0, fmt.Errorf("%s does not answer: %w", url, err)
	}
	return res.StatusCode, res.Body.Close()
}

// ProbePID returns an error unless the process in the first line of a pid file exists. It needs no right over that process.
func ProbePID(file string) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	line, _, _ := strings.Cut(string(content), "\n")
	pid, err := strconv.ParseInt(strings.TrimSpace(line), 10, 32)
	if err != nil || pid <= 0 {
		return fmt.Errorf("%s has no process id", file)
	}
	if err := syscall.Kill(int(pid), 0); err != nil && !errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("process %d of %s: %w", pid, file, err)
	}
	return nil
}
