package rsync

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// chmod holds the items of --chmod, which apply one after the other.
type chmod []modeChange

type modeChange struct {
	only       string // "D" for directories, "F" for files, or ""
	clear, set uint32
	masked     bool // the item names no class of users, so the umask limits it
	op         byte
	ifExecutes bool // X: execute permission only for directories, and for files that have some
}

var errSpecialBits = errors.New("gatesync does not set the setuid, setgid and sticky bits")

// add adds items like "Dg+w,F644".
func (c *chmod) add(list string) error {
	syntax := regexp.MustCompile(`^([DF]?)(?:([0-7]{1,4})|([ugoa]*)([-+=])([rwxXst]*))$`)
	for item := range strings.SplitSeq(list, ",") {
		m := syntax.FindStringSubmatch(item)
		if m == nil {
			return errors.New("write items like D755, F644 or ug+w, with commas between them")
		}
		change := modeChange{only: m[1]}
		if m[2] != "" {
			mode, err := strconv.ParseUint(m[2], 8, 9)
			if err != nil {
				return errSpecialBits
			}
			change.op, change.clear, change.set = '=', 0o777, uint32(mode)
		} else {
			if m[4] != "-" && strings.ContainsAny(m[5], "st") {
				return errSpecialBits
			}
			who := bits(m[3], map[rune]uint32{'u': 0o700, 'g': 0o070, 'o': 0o007, 'a': 0o777})
			if change.masked = who == 0; change.masked {
				who = 0o777
			}
			change.op, change.clear, change.ifExecutes = m[4][0], who, strings.Contains(m[5], "X")
			change.set = who & bits(m[5], map[rune]uint32{'r': 0o444, 'w': 0o222, 'x': 0o111, 'X': 0o111})
		}
		*c = append(*c, change)
	}
	return nil
}

func bits(letters string, meaning map[rune]uint32) (all uint32) {
	for _, letter := range letters {
		all |= meaning[letter]
	}
	return all
}

// apply returns the new mode of a file or a directory.
func (c chmod) apply(mode uint32, isDir bool, umask uint32) uint32 {
	executes := isDir || mode&0o111 != 0
	for _, change := range c {
		if change.only == "D" && !isDir || change.only == "F" && isDir {
			continue
		}
		set := change.set
		if change.masked {
			set &^= umask
		}
		if change.ifExecutes && !executes && change.op != '-' {
			set &^= 0o111
		}
		switch change.op {
		case '+':
			mode |= set
		case '-':
			mode &^= set
		default:
			mode = mode&^change.clear | set
		}
	}
	return mode
}
