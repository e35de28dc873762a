package manifest

import (
	"strings"
	"unicode"
	"unicode/utf8"
	"unique"
)

// Account names a user or a group. The empty Account makes no statement, and an account without a name has its number.
// A leading UsualAccount marks an account that ordinary files have on the author's node. A node that cannot set
// such an account uses its own.
type Account string

// UsualAccount is the mark of an ordinary account. Alone, it stands for one without a name.
const UsualAccount Account = "~"

// Name returns the name without the mark.
func (a Account) Name() string { return strings.TrimPrefix(string(a), string(UsualAccount)) }

// Required reports whether no other account can take the place of this one.
func (a Account) Required() bool { return a != "" && a.Name() == string(a) }

// Valid reports whether an entry may have the account.
func (a Account) Valid() bool {
	const maxLength = 256
	return len(a) <= maxLength && utf8.ValidString(string(a)) &&
		!strings.ContainsFunc(string(a), func(r rune) bool { return r == ':' || unicode.IsControl(r) })
}

// Accounts returns the owner and the group of a file or directory.
func (e Entry) Accounts() (owner, group Account) {
	if e.Kind == Symlink {
		return "", ""
	}
	o, g, _ := strings.Cut(e.Target, ":")
	return Account(o), Account(g)
}

// WithAccounts returns e with an owner and a group, if it is a file or directory. Entries share the text.
func (e Entry) WithAccounts(owner, group Account) Entry {
	switch o, g := e.Accounts(); {
	case e.Kind != File && e.Kind != Dir, o == owner && g == group:
	case owner == "" && group == "":
		e.Target = ""
	default:
		e.Target = unique.Make(string(owner + ":" + group)).Value()
	}
	return e
}

// LinkTarget returns the target of a symlink, and "" for other entries.
func (e Entry) LinkTarget() string {
	if e.Kind != Symlink {
		return ""
	}
	return e.Target
}

// Bare returns e without accounts, touches and mask, which need log format 7.
func (e Entry) Bare() Entry {
	e.Touches, e.ACLMask = 0, 0
	return e.WithAccounts("", "")
}

// HasAccountsOf reports whether e has the owner and the group that o names.
func (e Entry) HasAccountsOf(o Entry) bool {
	has := func(is, want Account) bool { return want == "" || is != "" && is.Name() == want.Name() }
	owner, group := e.Accounts()
	wantOwner, wantGroup := o.Accounts()
	return has(owner, wantOwner) && has(group, wantGroup)
}

// ExactMask in Entry.ACLMask says that no access list may have a wider mask. Without it, each node keeps its own.
const ExactMask = 0o100

// HasMaskOf reports whether e has the mask that o demands, if any.
func (e Entry) HasMaskOf(o Entry) bool {
	return o.ACLMask&ExactMask == 0 || uint32(e.ACLMask^o.ACLMask)&0o070&^o.Mode == 0
}

// Satisfies reports whether e is the Same as o, and also has the accounts, the mask and the touch that o names.
func (e Entry) Satisfies(o Entry) bool {
	return e.Same(o) && e.HasAccountsOf(o) && e.HasMaskOf(o) && (o.Touches == 0 || o.Touches == e.Touches)
}

func (e Entry) validAccounts() bool {
	owner, group := e.Accounts()
	return e.Target == "" || len(e.Target) > 1 && strings.Contains(e.Target, ":") && owner.Valid() && group.Valid()
}
