package health

import (
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/quota"
)

// A Scope says which keys, locks and mailboxes a Condition concerns. It may include more names than necessary, but
// never fewer. The zero value, which is also what a node of 0.7.0 reports, includes all names.
//
// It is a list of terms with spaces between them. A term is a prefix in hexadecimal, because JSON would corrupt
// names that are not UTF-8, or a result of othersTerm.
type Scope string

const (
	allNames Scope = ""
	noNames  Scope = "-"
)

// Limits of a Scope, which is built in every check and must fit in a report to another node.
const (
	maxScopeNames = 2048
	maxScopeSize  = 512 // bytes
)

// othersMark begins a result of othersTerm.
const othersMark = "*"

// prefixScope returns the Scope of the names that begin with any of prefixes. It shortens them until they fit.
// It modifies prefixes.
func prefixScope(prefixes []string) Scope {
	if len(prefixes) == 0 {
		return noNames
	}
	slices.Sort(prefixes)
	for length := maxNameLength; length > 0 && prefixes[0] != ""; length-- {
		for i, prefix := range prefixes {
			prefixes[i] = prefix[:min(len(prefix), length)]
		}
		prefixes = slices.Compact(prefixes)
		if scope, ok := encodeScope(prefixes); ok {
			return scope
		}
	}
	return allNames
}

// encodeScope reports false if the Scope would be too large.
func encodeScope(prefixes []string) (_ Scope, ok bool) {
	var terms []byte
	for _, prefix := range prefixes {
		terms = append(terms, ' ')
		terms = hex.AppendEncode(terms, []byte(prefix))
		if len(terms) > maxScopeSize {
			return allNames, false
		}
	}
	return Scope(terms[1:]), true
}

// nameScope returns the Scope of names, among which "" stands for unknown ones.
func nameScope(names []string) Scope {
	if len(names) > maxScopeNames || slices.Contains(names, "") {
		return allNames
	}
	var prefixes []string
	for _, name := range names {
		prefixes = append(prefixes, name+"\x00") // so that "app" does not concern the user of "app2:"
	}
	return prefixScope(prefixes)
}

// quotaScope returns the Scope of the names that count against some of all quotas.
func quotaScope(prefixes []string, all []quota.Quota) Scope {
	named := slices.DeleteFunc(slices.Clone(prefixes), func(prefix string) bool { return prefix == quota.Others })
	scope := prefixScope(named)
	if len(named) < len(prefixes) && scope != allNames {
		scope += Scope(" " + othersTerm(all))
	}
	return scope
}

// othersTerm stands for the names that have no quota of their own. The prefixes of all quotas would not fit in a
// Scope, so it has their checksum, and each node compares that with its own.
func othersTerm(all []quota.Quota) string {
	sum := crc32.NewIEEE()
	for _, q := range all {
		fmt.Fprintf(sum, "%q", q.Prefix)
	}
	return fmt.Sprintf("%s%08x", othersMark, sum.Sum32())
}

// concerns reports whether a restricted grant permits any name in s. quotas are those of this node.
func (s Scope) concerns(grant *auth.Grant, quotas []quota.Quota) bool {
	if s == allNames || grant == nil {
		return s == allNames
	}
	for _, prefix := range grant.Prefixes {
		own := hex.EncodeToString([]byte(prefix))
		for term := range strings.FieldsSeq(string(s)) {
			if strings.HasPrefix(term, own) || strings.HasPrefix(own, term) {
				return true
			}
			if strings.HasPrefix(term, othersMark) && (!hasQuota(prefix, quotas) || term != othersTerm(quotas)) {
				return true
			}
		}
	}
	return false
}

// hasQuota reports whether all names with a prefix count against a quota other than quota.Others.
func hasQuota(prefix string, quotas []quota.Quota) bool {
	return slices.ContainsFunc(quotas, func(q quota.Quota) bool {
		return q.Prefix != quota.Others && strings.HasPrefix(prefix, q.Prefix)
	})
}
