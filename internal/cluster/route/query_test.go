package route

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/watch"
)

// TestQueryFormat decodes a query that version 0.3.0 has encoded, and compares the kinds of query and
// the name, type and value of every field with testdata/query.txt. Gob matches fields by name and
// silently drops the others, so that file may gain lines, but must not lose or change any.
func TestQueryFormat(t *testing.T) {
	read := func(name string) []byte {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return content
	}
	var q query
	if err := gob.NewDecoder(bytes.NewReader(read("testdata/72421ec.gob"))).Decode(&q); err != nil {
		t.Fatal(err)
	}
	got := describeFields("query", reflect.ValueOf(q))

	// Reflection cannot list constants.
	kinds := regexp.MustCompile(`(?s)\t\w+ +Kind = iota.*?\n\)`).Find(read("../../backend/query.go"))
	for i, name := range regexp.MustCompile(`(?m)^\t(\w+)`).FindAllSubmatch(kinds, -1) {
		got = append(got, fmt.Sprintf("kind %s = %d", name[1], i))
	}

	want := strings.FieldsFunc(string(read("testdata/query.txt")), func(r rune) bool { return r == '\r' || r == '\n' })
	for _, line := range want {
		if !slices.Contains(got, line) {
			t.Errorf("released nodes depend on: %s", line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			t.Errorf("not in testdata/query.txt: %s", line)
		}
	}

	failures := []error{watch.ErrStopped, watch.ErrOtherDatabase, watch.ErrCompacted, watch.ErrSlow, errors.ErrUnsupported, backend.ErrOtherOrder, backend.ErrSharded}
	if !slices.Equal(failureKinds[:], failures) {
		t.Errorf("failures travel as indexes of %q, want %q", failureKinds, failures)
	}
}

// describeFields returns a line for each field in v that gob sees. A list is represented by its last
// element, and a missing value by the zero value.
func describeFields(path string, v reflect.Value) (lines []string) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				lines = append(lines, describeFields(path+"."+field.Name, v.Field(i))...)
			}
		}
		return lines
	case reflect.Pointer:
		if v.IsNil() {
			v = reflect.New(v.Type().Elem())
		}
		return describeFields(path, v.Elem())
	case reflect.Slice:
		if v.Len() == 0 {
			v = reflect.MakeSlice(v.Type(), 1, 1)
		}
		return describeFields(path+"[]", v.Index(v.Len()-1))
	case reflect.Array:
		return describeFields(fmt.Sprintf("%s[%d]", path, v.Len()), v.Index(v.Len()-1))
	case reflect.Map:
		key := describeFields(path+"[key]", reflect.Zero(v.Type().Key()))
		return append(key, describeFields(path+"[value]", reflect.Zero(v.Type().Elem()))...)
	}
	return []string{fmt.Sprintf("%s %s = %#v", path, v.Kind(), v)}
}
