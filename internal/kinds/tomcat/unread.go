package tomcat

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
)

// This file reports the settings that gatesync cannot read. The other files go on with what they have read of them.

// adviceAboutUnreadSettings has one piece of advice for each.
func (in installation) adviceAboutUnreadSettings() []kind.Advice {
	return lists.Map(in.unreadSettings(), kind.AdviceAboutUnread)
}

func (in installation) unreadSettings() []error {
	if in.base == "" {
		return nil
	}

	_, ofProperties := readProperties(in.launch.definitions(in.base).propertiesFile(in.base))
	_, ofLogging := readProperties(loggingFileOf(in.base, in.launch))
	failures := append([]error{ofProperties, ofLogging}, in.conf.unread...)
	_, isIndirect := errors.AsType[indirectError](in.err)
	if !isIndirect && !errors.Is(in.err, errNoTomcat) && !errors.Is(in.err, fs.ErrNotExist) {
		failures = append(failures, in.err)
	}

	files := []string{filepath.Join(in.base, "conf", "context.xml"), filepath.Join(in.base, "conf", "web.xml")}
	for _, d := range in.deployers() {
		dir := d.descriptorDir()
		files = lists.AppendNew(files, filepath.Join(dir, "context.xml.default"))
		files = lists.AppendNew(files, filepath.Join(dir, "web.xml.default"))
		files = append(files, system.Glob(filepath.Join(dir, "*.xml"))...)

		if _, err := regexp.Compile(d.host.DeployIgnore); err != nil {
			failures = append(failures, fmt.Errorf("deployIgnore in %s: %w", serverXMLOf(in.base, in.launch), err))
		}
	}

	failures = append(failures, lists.Map(files, checkXML)...)
	return lists.Filter(failures, func(err error) bool { return err != nil })
}

// checkXML returns why a file that exists cannot be read.
func checkXML(path string) error {
	file, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer file.Close()

	if err := xmlcheck.NewDecoder(file).Decode(&struct{}{}); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
