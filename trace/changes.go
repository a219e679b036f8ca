package trace

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
)

// field is one of a node's state.
type field struct{ name, value string }

// fields returns those of a state, in its order, with the values as people read them. A
// state that has none is one field without a name.
func fields(state any) (all []field) {
	text, err := json.Marshal(state)
	if err != nil {
		return nil // Trace.Check has seen it
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if begin, err := d.Token(); err != nil || begin != json.Delim('{') {
		return []field{{"", plain(text)}}
	}
	for d.More() {
		name, err := d.Token()
		var value json.RawMessage
		if err != nil || d.Decode(&value) != nil {
			return all
		}
		all = append(all, field{name.(string), plain(value)})
	}
	return all
}

// changes says which fields of a state are other than before, and which are gone.
func changes(before, after []field) string {
	var all []string
	for _, f := range after {
		if !slices.Contains(before, f) {
			all = append(all, strings.TrimSpace(f.name+" "+f.value))
		}
	}
	for _, f := range before {
		switch {
		case f.name == "" || slices.ContainsFunc(after, func(a field) bool { return a.name == f.name }):
		case f.value == "true":
			all = append(all, f.name+" false")
		default:
			all = append(all, f.name+" none")
		}
	}
	return strings.Join(all, ", ")
}

// plain writes JSON without quotes and colons, but for those within a string.
func plain(text []byte) string {
	var b strings.Builder
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
			b.Write(text[i-1 : i+1])
		case !quoted && c == ':':
			b.WriteByte(' ')
		case !quoted && c == ',':
			b.WriteString(", ")
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}
