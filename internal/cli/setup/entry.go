package setup

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/cli/serve"
)

// Limits of a description.
const (
	maxDescription = 256 << 10 // bytes
	maxEntries     = 1024      // keys, tables and arrays
)

// An entry is a key of a TOML file, with its value and its line.
type entry struct {
	name     string
	line     int
	value    any      // as the TOML library decodes it
	children []*entry // of a table, in the order of their lines
}

// parseEntries returns the top-level table of a TOML text. An error begins with the line.
func parseEntries(text string) (*entry, error) {
	if err := serve.CheckTOMLShape(text, maxEntries); err != nil {
		return nil, err
	}
	var table map[string]toml.Primitive
	meta, err := toml.Decode(text, &table)
	if syntax, ok := errors.AsType[toml.ParseError](err); ok {
		line := syntax.Position.Line
		return nil, fmt.Errorf("line %d: %s%s", line, syntax.Message, syntaxHint(text, line))
	}
	if err != nil {
		return nil, err
	}
	return &entry{line: 1, children: childrenOf(&meta, table)}, nil
}

// syntaxHint explains what word processors, chat programs and web pages insert.
func syntaxHint(text string, line int) string {
	lines := strings.Split(text, "\n")
	switch found := lines[max(1, min(line, len(lines)))-1]; {
	case strings.HasPrefix(strings.TrimSpace(found), "```"):
		return "; remove the lines with ```, which are Markdown"
	case strings.ContainsAny(found, "“”„‘’«»"):
		return "; use straight quotation marks"
	case strings.ContainsAny(found, "\u00a0\u202f\u200b"):
		return "; the line has a non-breaking or invisible space"
	}
	return ""
}

func childrenOf(meta *toml.MetaData, table map[string]toml.Primitive) (children []*entry) {
	for name, primitive := range table {
		e := &entry{name: name}
		if found, ok := errors.AsType[toml.ParseError](meta.PrimitiveDecode(primitive, new(lineProbe))); ok {
			e.line = found.Position.Line
		}
		meta.PrimitiveDecode(primitive, &e.value) // every value fits
		if e.isTable() {
			var inner map[string]toml.Primitive
			meta.PrimitiveDecode(primitive, &inner) // so does every table
			e.children = childrenOf(meta, inner)
		}
		if e.line == 0 && len(e.children) > 0 { // a table that only a dotted key creates
			e.line = e.children[0].line
		}
		children = append(children, e)
	}
	slices.SortFunc(children, func(a, b *entry) int {
		return cmp.Or(cmp.Compare(a.line, b.line), cmp.Compare(a.name, b.name))
	})
	return children
}

// A lineProbe refuses every value, because the library reveals the line of a key only in an error.
type lineProbe struct{}

func (*lineProbe) UnmarshalTOML(any) error { return errors.ErrUnsupported }

func (e *entry) isTable() bool {
	_, ok := e.value.(map[string]any)
	return ok
}

// child returns the entry of a key in a table, or nil.
func (e *entry) child(name string) *entry {
	if i := slices.IndexFunc(e.children, func(c *entry) bool { return c.name == name }); i >= 0 {
		return e.children[i]
	}
	return nil
}

// A cursor finds the lines of the strings in an array, which the library does not record.
type cursor struct {
	rest string // of the file
	line int
}

var stringOrComment = lazyregexp.New(`("(?:\\.|[^"\\\n])*"?|'[^'\n]*'?)|#.*`)

// withoutComments keeps the lines of a text in their places.
func withoutComments(text string) string { return stringOrComment().ReplaceAllString(text, "$1") }

// newCursor starts at a line of a text that has no comments.
func newCursor(text string, line int) *cursor {
	for range line - 1 {
		_, text, _ = strings.Cut(text, "\n")
	}
	return &cursor{text, line}
}

// find moves behind the next string with this value, if there is one, and returns the current line.
func (c *cursor) find(value string) int {
	at := strings.Index(c.rest, `"`+value+`"`)
	if single := strings.Index(c.rest, "'"+value+"'"); single >= 0 && (at < 0 || single < at) {
		at = single
	}
	if at >= 0 {
		c.line += strings.Count(c.rest[:at], "\n")
		c.rest = c.rest[at+1:]
	}
	return c.line
}
