package wso2

import (
	"path/filepath"
	"regexp"
	"time"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/logtail"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
)

const (
	logFile = "repository/logs/wso2carbon.log"
	// logBudget bounds what is read after a start of the daemon. It is more than version 3 keeps.
	logBudget = 256 << 20
)

// rotatedLog matches the names that log4j, log4j2 and logrotate give to earlier parts of the log.
var rotatedLog = regexp.MustCompile(`^wso2carbon(\.log[._-][\d._-]+|-[\d._-]+\.log(\.\d+)?)$`)

// logReader collects the entries of wso2carbon.log.
type logReader struct {
	home  string
	proc  string // see kind.Followed
	path  string
	mount *vfs.Gate
	kept  logtail.Kept
	progress
	err error // of the last read
}

// progress is what a read changes. A read that hangs keeps its own copy.
type progress struct {
	position logtail.Position
	parser   deployer.Parser
	zone     time.Duration // see deployer.ZoneOf
	gap      bool
	process  process
}

func newLogReader(home, proc string) *logReader {
	path := filepath.Join(home, logFile)
	_, local := time.Now().Zone()
	r := &logReader{home: home, proc: proc, path: path, mount: vfs.NewGate(filepath.Dir(path))}
	r.zone = time.Duration(local) * time.Second
	return r
}

// read parses the lines that are new.
func (r *logReader) read() {
	log := logtail.Log{Path: r.path, IsRotated: rotatedLog.MatchString, Budget: logBudget}
	if r.process.hasEnded(r.parser.Halted) {
		r.kept.Release() // so that no mount stays busy
	} else {
		log.Kept = &r.kept
	}

	from := r.progress
	from.parser = r.parser.Clone()
	next, err := vfs.PassLong(r.mount, "read", func() (progress, error) { return from.advance(log, r.home, r.proc) }, nil)
	r.gap = r.gap || err != nil && r.err == nil
	r.err = err
	if err == nil {
		r.progress = next
	}
}

func (p progress) advance(log logtail.Log, home, proc string) (progress, error) {
	var part, zoned *logtail.Part
	zone := func() time.Duration {
		if zoned != part {
			zoned = part
			p.learnZone(part)
		}
		return p.zone
	}

	position, gap, err := log.Read(p.position, func(in *logtail.Part, line []byte) {
		part = in
		p.parser.Line(line, zone)
	})
	p.position = position
	p.gap = p.gap || gap
	if p.parser.Has(deployer.Booting) {
		p.process.Seen = false // a new process may be unable to write the pid file
	}
	p.process = p.process.look(home, proc)
	return p, err
}

func (p *progress) learnZone(part *logtail.Part) {
	end := make([]byte, min(part.Size(), logtail.MaxLine))
	n, _ := part.ReadAt(end, part.Size()-int64(len(end))) // after an error, the last zone stays
	if zone, ok := deployer.ZoneOf(end[:n], part.Modified); ok {
		p.zone = zone
	}
}

// take returns the entries since the last call, and reports whether lines were lost.
func (r *logReader) take() (entries []deployer.Entry, gap bool) {
	entries, lost := r.parser.Take()
	gap = r.gap || lost
	r.gap = false
	return entries, gap
}
