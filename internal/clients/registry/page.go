package registry

import (
	"strings"

	"weensydb/client"
)

// A PagedReader is a Reader that can find the locks of a page without listing all others.
type PagedReader interface {
	// LocksOfPage is the function of that name, for the reader's database.
	LocksOfPage(prefix, after string, services int) ([]client.HeldLock, error)
}

// A Pager returns the first held locks that have a prefix and sort after a name; all if limit is 0.
type Pager func(prefix, after string, limit int) []client.HeldLock

// LocksOfPage returns the locks of the first services, by name, that have the prefix and sort after
// the given name. If there are more services, it ends with one lock of the next.
func LocksOfPage(list Pager, prefix, after string, services int) (held []client.HeldLock) {
	for n := 0; ; n++ {
		name, first := nextService(list, prefix, after)
		switch {
		case name == "":
			return held
		case n == services:
			return append(held, first)
		}
		held, after = append(held, list(Prefix(name), "", 0)...), name
	}
}

// nextService returns the first name after the given one, or "", and one of its locks.
func nextService(list Pager, prefix, after string) (string, client.HeldLock) {
	name, first := firstRegistration(list, prefix, after)
	// As locks, "a.b/" and "a-b/" sort before "a/", so a shorter name may come first.
	for i := max(1, len(prefix)); i < len(name); i++ {
		if name[i] < '/' && name[:i] > after {
			if shorter, l := firstRegistration(list, name[:i]+"/", ""); shorter != "" {
				return shorter, l
			}
		}
	}
	return name, first
}

// firstRegistration returns the first lock that registers a name after the given one.
func firstRegistration(list Pager, prefix, after string) (string, client.HeldLock) {
	for from := Root + after; ; {
		page := list(Root+prefix, from, 1)
		if len(page) == 0 {
			return "", client.HeldLock{}
		}
		from = page[0].Name
		name, addr, hasAddr := strings.Cut(strings.TrimPrefix(from, Root), "/")
		switch {
		case hasAddr && (name <= after || CheckName(name) != nil):
			from = max(from, Prefix(name)+"\xff") // past its endpoints, whose addresses are ASCII
		case Check(name, Endpoint{Addr: addr}) == nil:
			return name, page[0]
		}
	}
}
