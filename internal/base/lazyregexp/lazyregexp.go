// Package lazyregexp compiles package-level regular expressions on their first use. Every command of the program runs
// the initializers of all packages, and most commands need none of these expressions.
package lazyregexp

import (
	"regexp"
	"sync"
)

// New returns a function that compiles pattern on its first call. That function panics if the pattern is invalid.
func New(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}
