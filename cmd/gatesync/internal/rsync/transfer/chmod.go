package transfer

import (
	"cmp"
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// Chmod holds the items of --chmod, which apply one after the other.
type Chmod []modeChange

// modeChange is one item. The names of the fields are part of the protocol.
type modeChange struct {
	Only       string // "D" for directories, "F" for files, or ""
	Clear, Set uint32
	Masked     bool // the item names no class of users, so the umask limits it
	Op         byte
	IfExecutes bool // X: execute permission only for directories, and for files that have some
}

// Add adds items like "Dg+w,F644".
func (c *Chmod) Add(list string) error {
	syntax := regexp.MustCompile(`^([DF]?)(?:0*([0-7]{1,4})|([ugoa]*)([-+=])([rwxXst]*))$`)
	for item := range strings.SplitSeq(list, ",") {
		m := syntax.FindStringSubmatch(item)
		if m == nil {
			return errors.New("write items like D755, F644 or ug+w, with commas between them")
		}
		change := modeChange{Only: m[1]}
		if mode, err := strconv.ParseUint(m[2], 8, 12); err == nil {
			change.Op, change.Clear, change.Set = '=', permissionBits, uint32(mode)
		} else {
			who := bits(m[3], map[rune]uint32{'u': 0o700, 'g': 0o070, 'o': 0o007, 'a': 0o777})
			if change.Masked = who == 0; change.Masked {
				who = 0o777
			}
			setID := cmp.Or(bits(m[3], map[rune]uint32{'u': 0o4000, 'g': 0o2000, 'a': 0o6000}), 0o4000)
			change.Op, change.Clear, change.IfExecutes = m[4][0], who, strings.Contains(m[5], "X")
			change.Set = (who | 0o7000) & bits(m[5], map[rune]uint32{'r': 0o444, 'w': 0o222, 'x': 0o111, 'X': 0o111, 's': setID, 't': 0o1000})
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

// Apply returns the new mode of a file or a directory.
func (c Chmod) Apply(mode uint32, isDir bool, umask uint32) uint32 {
	executes := isDir || mode&0o111 != 0
	for _, change := range c {
		if change.Only == "D" && !isDir || change.Only == "F" && isDir {
			continue
		}
		set := change.Set
		if change.Masked {
			set &^= umask
		}
		if change.IfExecutes && !executes && change.Op != '-' {
			set &^= 0o111
		}
		switch change.Op {
		case '+':
			mode |= set
		case '-':
			mode &^= set
		default:
			mode = mode&^change.Clear | set
		}
	}
	return mode
}
