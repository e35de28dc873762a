package rsync

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Command is a command line of rsync.
type Command struct {
	Help bool

	sources     []string
	destination string

	archive, recursive, perms, checksum bool
	dryRun, delete, mkpath              bool
	verbose, itemize, quiet, stats      bool
	shell, program, owner               string
	filter                              filter
	chmod                               chmod
	limit                               int64 // bytes a second
	timeout                             time.Duration

	allowMassDelete, freshRoot, bringProgram bool // rsync does not have these
}

// option is an option of the command line. It has either set or parse.
type option struct {
	short byte
	long  string
	set   func()
	parse func(value string) error
}

// ReadFile returns the content of a file that an option names. "-" is the standard input.
type ReadFile func(name string) ([]byte, error)

func (c *Command) options(read ReadFile) []option {
	flag := func(short byte, long string, b *bool) option {
		return option{short: short, long: long, set: func() { *b = true }}
	}
	text := func(short byte, long string, s *string) option {
		return option{short: short, long: long, parse: func(v string) error { *s = v; return nil }}
	}
	return []option{
		{short: 'a', long: "archive", set: func() { c.archive, c.recursive, c.perms = true, true, true }},
		{short: 'z', long: "compress", set: func() {}}, // a push always compresses
		{long: "no-perms", set: func() { c.perms = false }},
		{long: "no-p", set: func() { c.perms = false }},
		flag('r', "recursive", &c.recursive), flag('v', "verbose", &c.verbose), flag('n', "dry-run", &c.dryRun),
		flag('c', "checksum", &c.checksum), flag('i', "itemize-changes", &c.itemize), flag('q', "quiet", &c.quiet),
		flag(0, "delete", &c.delete), flag(0, "stats", &c.stats), flag(0, "mkpath", &c.mkpath), flag(0, "help", &c.Help),
		flag(0, "allow-mass-delete", &c.allowMassDelete), flag(0, "fresh-root", &c.freshRoot), flag(0, "bring-program", &c.bringProgram),
		text('e', "rsh", &c.shell), text(0, "rsync-path", &c.program),
		{long: "exclude", parse: func(v string) error { return c.filter.add(v, false) }},
		{long: "include", parse: func(v string) error { return c.filter.add(v, true) }},
		{long: "exclude-from", parse: func(v string) error {
			list, err := read(v)
			if err != nil {
				return &Error{exitFileIO, err}
			}
			return c.filter.addList(string(list))
		}},
		{long: "chmod", parse: c.chmod.add},
		{long: "chown", parse: c.setOwner},
		{long: "bwlimit", parse: func(v string) (err error) { c.limit, err = parseRate(v); return err }},
		{long: "timeout", parse: c.setTimeout},
	}
}

// Parse reads the arguments of rsync. Options may stand anywhere before "--". Errors are of type *Error.
func Parse(args []string, read ReadFile) (*Command, error) {
	c := &Command{}
	if len(args) == 1 && args[0] == "-h" { // with other arguments it means --human-readable
		return &Command{Help: true}, nil
	}
	p := &parser{options: c.options(read), rest: args}
	if err := p.run(); err != nil {
		return nil, withCode(exitSyntax, err)
	}
	switch n := len(p.operands); {
	case c.Help:
	case n < 2:
		return nil, &Error{exitSyntax, errors.New("name a source and a destination, as in `gatesync rsync -a SRC/ user@host:DEST`")}
	case c.delete && !c.recursive:
		return nil, &Error{exitSyntax, errors.New("--delete needs -r or -a")}
	case p.operands[n-1] == "":
		return nil, &Error{exitSyntax, errors.New(`the destination is empty; write "." for the working directory`)}
	default:
		c.sources, c.destination = p.operands[:n-1], p.operands[n-1]
	}
	return c, nil
}

// parser separates options from operands.
type parser struct {
	options  []option
	rest     []string
	operands []string
}

func (p *parser) run() error {
	for len(p.rest) > 0 {
		arg := p.rest[0]
		p.rest = p.rest[1:]
		var err error
		switch {
		case arg == "--":
			p.operands, p.rest = append(p.operands, p.rest...), nil
		case strings.HasPrefix(arg, "--"):
			err = p.long(arg[2:])
		case len(arg) > 1 && arg[0] == '-':
			err = p.bundle(arg[1:])
		default:
			p.operands = append(p.operands, arg)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *parser) long(arg string) error {
	name, value, hasValue := strings.Cut(arg, "=")
	for _, o := range p.options {
		switch {
		case o.long != name:
		case o.parse != nil:
			return p.value(o, "--"+name, value, hasValue)
		case hasValue:
			return fmt.Errorf("--%s takes no value", name)
		default:
			o.set()
			return nil
		}
	}
	return unsupported("--" + name)
}

// bundle reads short options. The first one that takes a value gets the rest, or the next argument.
func (p *parser) bundle(letters string) error {
next:
	for i, letter := range letters {
		for _, o := range p.options {
			switch {
			case o.short == 0 || rune(o.short) != letter:
			case o.parse != nil:
				return p.value(o, "-"+string(letter), strings.TrimPrefix(letters[i+1:], "="), i+1 < len(letters))
			default:
				o.set()
				continue next
			}
		}
		return unsupported("-" + string(letter))
	}
	return nil
}

func (p *parser) value(o option, name, value string, hasValue bool) error {
	if !hasValue {
		if len(p.rest) == 0 {
			return fmt.Errorf("%s needs a value", name)
		}
		value, p.rest = p.rest[0], p.rest[1:]
	}
	if err := o.parse(value); err != nil {
		return fmt.Errorf("%s %q: %w", name, value, err)
	}
	return nil
}

func unsupported(name string) error {
	return fmt.Errorf("the option %s is not supported; `gatesync rsync --help` lists the supported ones", name)
}

func (c *Command) setOwner(v string) error {
	if c.owner = strings.TrimSuffix(v, ":"); c.owner == "" || strings.Count(v, ":") > 1 {
		return errors.New("write USER, USER:GROUP or :GROUP")
	}
	return nil
}

func (c *Command) setTimeout(v string) error {
	seconds, err := strconv.ParseUint(v, 10, 31)
	if err != nil {
		return errors.New("write a number of seconds")
	}
	c.timeout = time.Duration(seconds) * time.Second
	return nil
}

// parseRate returns the bytes a second of --bwlimit. The unit is KiB unless one is given. K and KiB
// are 1024 bytes, and KB is 1000.
func parseRate(v string) (int64, error) {
	m := regexp.MustCompile(`^(\d+\.?\d*|\.\d+)(?:(b)|([kmgtp])(b|ib)?)?$`).FindStringSubmatch(strings.ToLower(v))
	if m == nil {
		return 0, errors.New("write KiB a second, or a rate like 1.5m")
	}
	rate, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		return 0, err
	}
	base := 1024.0
	if m[4] == "b" {
		base = 1000
	}
	if m[2] == "" {
		rate *= math.Pow(base, float64(1+strings.Index("kmgtp", m[3])))
	}
	if rate > 0 && rate < 512 {
		return 0, errors.New("the lowest rate is 512 bytes a second; 0 means no limit")
	}
	return int64(min(rate, 1<<60)), nil
}
