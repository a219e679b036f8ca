package sim

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/textio"
	"weensydb/machine"
)

// maxLabelDepth limits how far a label follows nested values, which may form a cycle.
const maxLabelDepth = 4

// text returns the label of a command or a notice in a trace. A value with a String or
// Error method supplies its own. Any other struct is spelled out: SetLimit{MaxSize: 3}
// becomes "set limit: max size 3".
func text(v any) string {
	value := reflect.Indirect(reflect.ValueOf(v))
	if _, ok := ownLabel(reflect.ValueOf(v)); ok || value.Kind() != reflect.Struct {
		return describe(reflect.ValueOf(v), 0)
	}
	name, _, _ := strings.Cut(value.Type().Name(), "[") // without type arguments
	return strings.Trim(lowerWords(name)+": "+describeFields(value, 0), ": ")
}

// traceState returns the state of a core for a trace. A search calls State after every step, so a
// core can keep costly details for a method TraceState.
func traceState(core machine.Machine) any {
	if detailed, ok := core.(interface{ TraceState() any }); ok {
		return detailed.TraceState()
	}
	return core.State()
}

// maxRecordsLabel limits the label of a forced write, in bytes for each record.
const maxRecordsLabel = 80

// recordsLabel returns the label of a forced write in a trace: the names of its records.
func (s *Scenario) recordsLabel(node machine.NodeID, records [][]byte) string {
	names := make([]string, len(records))
	for i, record := range records {
		if s.DescribeRecord != nil {
			names[i] = s.DescribeRecord(node, record)
		} else {
			names[i] = recordText(record)
		}
	}
	return textio.Excerpt(strings.Join(names, "; "), maxRecordsLabel*len(records))
}

// recordText returns a record as text: a JSON string without its quotes, and a binary record as its size.
func recordText(record []byte) string {
	var unquoted string
	if json.Unmarshal(record, &unquoted) == nil && unquoted != "" {
		return unquoted
	}
	if !utf8.Valid(record) || slices.Contains(record, 0) {
		return fmt.Sprintf("%d bytes", len(record))
	}
	return string(record)
}

// ownLabel returns the result of the value's String or Error method, if it has one.
func ownLabel(v reflect.Value) (string, bool) {
	if v.IsValid() && v.CanInterface() {
		switch own := v.Interface().(type) {
		case fmt.Stringer, error:
			return fmt.Sprint(own), true
		}
	}
	return "", false
}

func describe(v reflect.Value, depth int) string {
	if own, ok := ownLabel(v); ok {
		return own
	}
	if depth > maxLabelDepth {
		return "..."
	}
	var parts []string
	switch v.Kind() {
	case reflect.Invalid, reflect.Func, reflect.Chan:
	case reflect.Pointer, reflect.Interface:
		return describe(v.Elem(), depth+1)
	case reflect.Struct:
		return "(" + describeFields(v, depth) + ")"
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, describe(v.Index(i), depth+1))
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, describe(key, depth+1)+"="+describe(value, depth+1))
		}
		slices.Sort(parts) // a trace must be reproducible
	default:
		return fmt.Sprint(v)
	}
	if len(parts) == 0 {
		return "none"
	}
	return strings.Join(parts, " ")
}

func describeFields(v reflect.Value, depth int) string {
	parts := make([]string, v.NumField())
	for i := range parts {
		parts[i] = lowerWords(v.Type().Field(i).Name) + " " + describe(v.Field(i), depth+1)
	}
	return strings.Join(parts, ", ")
}

var wordBoundary = lazyregexp.New(`([a-z0-9])([A-Z])`)

// lowerWords turns a Go name into words.
func lowerWords(name string) string {
	return strings.ToLower(wordBoundary().ReplaceAllString(name, "$1 $2"))
}
