package auth

import (
	"fmt"
	"slices"
	"strings"
)

// Rights is a set of rights. None implies another.
type Rights uint8

// The rights that a user can have.
const (
	Read  Rights = 1 << iota // read items and statistics
	Write                    // change items, take locks, send messages
	Admin                    // commands that concern the whole database
)

var rightNames = [...]string{"read", "write", "admin"}

// ParseRights parses a comma-separated list such as "read,write".
func ParseRights(list string) (Rights, error) {
	var rights Rights
	for name := range strings.SplitSeq(list, ",") {
		i := slices.Index(rightNames[:], strings.TrimSpace(name))
		if i < 0 {
			return 0, fmt.Errorf("unknown right %.20q: use read, write or admin, separated by commas", name)
		}
		rights |= 1 << i
	}
	return rights, nil
}

// Names returns the name of each right.
func (r Rights) Names() []string {
	var names []string
	for i, name := range rightNames {
		if r&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// String returns the form that ParseRights accepts.
func (r Rights) String() string { return strings.Join(r.Names(), ",") }

// A Grant is what a user may do. It is immutable. A nil Grant permits nothing.
type Grant struct {
	Rights   Rights
	Prefixes []string // of the keys, locks and mailboxes that the rights apply to; empty: all
}

// Has reports whether g includes all of rights.
func (g *Grant) Has(rights Rights) bool { return g != nil && g.Rights&rights == rights }

// Restricted reports whether some names are outside g.
func (g *Grant) Restricted() bool { return g == nil || len(g.Prefixes) > 0 }

// Permits reports whether the rights of g apply to name.
func (g *Grant) Permits(name []byte) bool {
	if g == nil {
		return false
	}
	for _, prefix := range g.Prefixes {
		n := 0 // for a short prefix, this is faster than the call that == makes
		for n < len(prefix) && n < len(name) && name[n] == prefix[n] {
			n++
		}
		if n == len(prefix) {
			return true
		}
	}
	return len(g.Prefixes) == 0
}

// Covers reports whether g permits everything that old does.
func (g *Grant) Covers(old *Grant) bool {
	if old == nil {
		return true
	}
	if !g.Has(old.Rights) || g.Restricted() && !old.Restricted() {
		return false
	}
	return !slices.ContainsFunc(old.Prefixes, func(prefix string) bool { return !g.Permits([]byte(prefix)) })
}
