package course

import (
	"fmt"
	"regexp"
	"strings"

	"weensydb/internal/base/source"

	// These register their files with package source.
	_ "weensydb/examples"
	_ "weensydb/internal/lab"
	_ "weensydb/internal/protocols"
)

// An Excerpt is a declaration with its doc comment.
type Excerpt struct {
	Path string `json:"path"` // in the repository
	Line int    `json:"line"` // where Text starts
	Text string `json:"text"`
}

// Excerpts returns the declarations that Source names.
func (l *Lesson) Excerpts() (all []Excerpt, err error) {
	for _, reference := range l.Source {
		path, names, _ := strings.Cut(reference, " ")
		text, err := readSource(path)
		if err != nil {
			return nil, err
		}
		for name := range strings.FieldsSeq(names) {
			at := declaration(name).FindStringIndex(text)
			if at == nil {
				return nil, fmt.Errorf("%s does not declare %s", path, name)
			}
			all = append(all, Excerpt{path, 1 + strings.Count(text[:at[0]], "\n"), text[at[0]:at[1]]})
		}
	}
	return all, nil
}

// Function returns the function that contains a line of an embedded file.
func Function(path string, line int) (Excerpt, error) {
	text, err := readSource(path)
	if err != nil {
		return Excerpt{}, err
	}
	for _, at := range regexp.MustCompile(`(?m)^func `+body).FindAllStringIndex(text, -1) {
		first := 1 + strings.Count(text[:at[0]], "\n")
		last := first + strings.Count(text[at[0]:at[1]], "\n")
		if first <= line && line <= last {
			return Excerpt{path, first, text[at[0]:at[1]]}, nil
		}
	}
	return Excerpt{}, fmt.Errorf("%s:%d is in no function", path, line)
}

func readSource(path string) (string, error) {
	content, err := source.Read(path)
	if err != nil {
		return "", fmt.Errorf("%s is not embedded: %w", path, err)
	}
	return strings.ReplaceAll(string(content), "\r\n", "\n"), nil
}

// body matches the rest of a declaration: a block, or else one line.
const body = `(?:.*\{\n(?:.*\n)*?\}$|.*)`

// declaration matches a function, method or type of Go, or a service or message of protobuf. It
// relies on formatted source, which keeps go/parser out of the server's binary.
func declaration(name string) *regexp.Regexp {
	start := `(?:func|type|service|message) `
	if receiver, method, ok := strings.Cut(name, "."); ok {
		start, name = `func \((?:\w+ )?\*?`+regexp.QuoteMeta(receiver)+`\) `, method
	}
	const comment = `(?://.*\n)*`
	return regexp.MustCompile(`(?m)^` + comment + start + regexp.QuoteMeta(name) + `\b` + body)
}
