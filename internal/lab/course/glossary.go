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

	keys []string // of Names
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
			t := &Term{Names: strings.Split(names, ", "), Definition: definition, Lesson: lesson, Command: command}
			for _, name := range t.Names {
				t.keys = append(t.keys, key(name))
			}
			terms = append(terms, t)
		}
	}
	slices.SortFunc(terms, func(a, b *Term) int { return cmp.Compare(strings.ToLower(a.Names[0]), strings.ToLower(b.Names[0])) })
	return terms
})

// words splits a text into words, without differences of case, punctuation and -ise or -ize.
func words(text string) []string {
	text = strings.ToLower(text)
	for _, pair := range [][2]string{{"'", ""}, {"’", ""}, {"&", " and "}, {"iz", "is"}} {
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	return strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
}

// key is the same for all spellings of a name, such as "Time-out" and "timeout".
func key(name string) string { return strings.Join(words(name), "") }

// Lookup returns the term with a name, or nil. The name may be a plural, begin with "the", or end
// in a word such as "algorithm".
func Lookup(name string) *Term {
	parts := words(name)
	if len(parts) > 1 && parts[0] == "the" {
		parts = parts[1:]
	}
	for ; len(parts) > 0; parts = parts[:len(parts)-1] {
		if t := withKey(strings.Join(parts, "")); t != nil {
			return t
		}
		if !isCategory(parts[len(parts)-1]) {
			break
		}
	}
	return nil
}

// isCategory reports whether a word only says what kind of thing a name is, as in "bully algorithm".
func isCategory(word string) bool {
	switch strings.TrimSuffix(word, "s") {
	case "algorithm", "call", "command", "message", "method", "operation", "problem", "protocol", "semantic", "state", "strategy", "system":
		return true
	}
	return false
}

// withKey returns the term that has a key or its singular, or nil.
func withKey(wanted string) *Term {
	for _, ending := range [][2]string{{"", ""}, {"s", ""}, {"es", ""}, {"ies", "y"}} {
		stem, ok := strings.CutSuffix(wanted, ending[0])
		if !ok {
			continue
		}
		singular := stem + ending[1]
		for _, t := range Terms() {
			if slices.Contains(t.keys, singular) {
				return t
			}
		}
	}
	return nil
}

// Suggest returns the names that an unknown one may stand for: those that it misspells, or else
// those that have all its words, or else its words if each is a name. Unlike Search, it
// ignores definitions and parts of words, which would suggest unrelated terms.
func Suggest(query string) (names []string) {
	wanted := words(query)
	if len(query) > maxQuery || len(wanted) == 0 {
		return nil
	}
	if _, names = misspelled(key(query)); len(names) > 0 {
		return names
	}
	hasWords := func(name string) bool {
		have := words(name)
		return !slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(have, w) })
	}
	for _, t := range Terms() {
		if i := slices.IndexFunc(t.Names, hasWords); i >= 0 {
			names = append(names, t.Names[i])
		}
	}
	if len(names) > 0 {
		return names
	}
	for word := range strings.FieldsSeq(query) {
		if Lookup(word) == nil {
			return nil // the others would be about something else
		}
		names = append(names, word)
	}
	return names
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
	if found, _ := misspelled(key(query)); len(found) > 0 {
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

// misspelled returns the nearest terms to a key, and the nearest name of each. It allows one edit
// from five letters on, and two from eight.
func misspelled(wanted string) (nearest []*Term, names []string) {
	limit := min((len(wanted)-2)/3, 2)
	for _, t := range Terms() {
		least, name := limit+1, ""
		for i, k := range t.keys {
			if d := distance(wanted, k); d < least {
				least, name = d, t.Names[i]
			}
		}
		if least < limit {
			limit, nearest, names = least, nil, nil
		}
		if least == limit {
			nearest, names = append(nearest, t), append(names, name)
		}
	}
	return nearest, names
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
