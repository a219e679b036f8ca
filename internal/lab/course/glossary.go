package course

import (
	"cmp"
	_ "embed"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/agnivade/levenshtein"
)

//go:embed glossary.txt
var glossary string

// maxQuery is the length in bytes beyond which a query finds nothing.
const maxQuery = 200

// A Term is an entry of the glossary.
type Term struct {
	Names      []string `json:"names"` // the usual one first
	Definition string   `json:"definition"`
	Lesson     string   `json:"lesson"` // an ID
	Command    string   `json:"command"`
}

// Terms returns the glossary in alphabetical order. Callers must not modify it.
var Terms = sync.OnceValue(func() (terms []*Term) {
	var lesson, command string
	for line := range strings.Lines(glossary) {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			lesson, command, _ = strings.Cut(line[1:], "]")
			l := FindLesson(lesson)
			if l == nil {
				panic("glossary.txt: unknown lesson " + lesson) // it is embedded
			}
			command = cmp.Or(strings.TrimSpace(command), l.Command)
		default:
			names, definition, _ := strings.Cut(line, ": ")
			terms = append(terms, &Term{strings.Split(names, ", "), definition, lesson, command})
		}
	}
	slices.SortFunc(terms, func(a, b *Term) int { return cmp.Compare(strings.ToLower(a.Names[0]), strings.ToLower(b.Names[0])) })
	return terms
})

// words splits a text into words, without differences of case, punctuation and -ise or -ize.
func words(text string) []string {
	text = strings.ToLower(text)
	for _, pair := range [][2]string{{"'", ""}, {"’", ""}, {"iz", "is"}} {
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// key is the same for all spellings of a name, such as "Time-out" and "timeout".
func key(name string) string { return strings.Join(words(name), "") }

// Lookup returns the term with a name, or nil. The name may be a plural, or end in a word such
// as "algorithm".
func Lookup(name string) *Term {
	wanted := key(strings.TrimPrefix(strings.ToLower(name), "the "))
	for _, suffix := range []string{"", "s", "es", "algorithm", "protocol", "problem", "semantics"} {
		stem, ok := strings.CutSuffix(wanted, suffix)
		for _, t := range Terms() {
			if ok && slices.ContainsFunc(t.Names, func(n string) bool { return key(n) == stem }) {
				return t
			}
		}
	}
	return nil
}

// Search returns the terms that a query may mean, best first: the one with that name, those with
// its words in a name, and those with its words in the definition. If there are none, it assumes
// a typing error, and then looks up each word. An empty query finds all terms.
func Search(query string) []*Term {
	wanted := words(query)
	if len(query) > maxQuery || len(wanted) == 0 && strings.TrimSpace(query) != "" {
		return nil
	}
	matches := func(text string) bool {
		text = " " + strings.Join(words(text), " ")
		return !slices.ContainsFunc(wanted, func(w string) bool { return !strings.Contains(text, " "+w) })
	}
	var exact, named, mentioned []*Term
	best := Lookup(query)
	for _, t := range Terms() {
		switch {
		case t == best:
			exact = append(exact, t)
		case slices.ContainsFunc(t.Names, matches):
			named = append(named, t)
		case matches(t.Definition):
			mentioned = append(mentioned, t)
		}
	}
	if found := slices.Concat(exact, named, mentioned); len(found) > 0 {
		return found
	}
	if found := misspelled(key(query)); len(found) > 0 {
		return found
	}
	var parts []*Term
	for word := range strings.FieldsSeq(query) {
		if t := Lookup(word); t != nil && !slices.Contains(parts, t) {
			parts = append(parts, t)
		}
	}
	return parts
}

// misspelled returns the nearest terms to a key. It allows one edit from five letters on, and two
// from eight.
func misspelled(wanted string) (nearest []*Term) {
	limit := min((len(wanted)-2)/3, 2)
	for _, t := range Terms() {
		least := limit + 1
		for _, name := range t.Names {
			least = min(least, distance(wanted, key(name)))
		}
		if least < limit {
			limit, nearest = least, nil
		}
		if least == limit {
			nearest = append(nearest, t)
		}
	}
	return nearest
}

// distance is the edit distance, or 0 if swapping two adjacent letters makes a into b.
func distance(a, b string) int {
	for i := 1; i < len(a) && len(a) == len(b); i++ {
		if a[:i-1]+a[i:i+1]+a[i-1:i]+a[i+1:] == b {
			return 0
		}
	}
	return levenshtein.ComputeDistance(a, b)
}
