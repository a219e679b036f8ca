package route

import (
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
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
	if err := q.unmarshal(read("testdata/72421ec.gob")); err != nil {
		t.Fatal(err)
	}
	got := describeFields("query", reflect.ValueOf(q))

	// Reflection cannot list constants.
	kinds := regexp.MustCompile(`(?s)\t\w+ +Kind = iota.*?\n\)`).Find(read("../../backend/querykind.go"))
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

	failures := []error{
		watch.ErrStopped, watch.ErrOtherDatabase, watch.ErrCompacted, watch.ErrSlow, errors.ErrUnsupported,
		backend.ErrOtherOrder, backend.ErrSharded, backend.ErrAllowance, backend.ErrUnsettled,
	}
	if !slices.Equal(failureKinds[:], failures) {
		t.Errorf("failures travel as indexes of %q, want %q", failureKinds, failures)
	}
}

func TestReusedGobCodecs(t *testing.T) {
	for bucket := range 20 {
		sent := query{Query: backend.Query{Bucket: bucket}, Prefix: "p"}
		var want bytes.Buffer
		if err := gob.NewEncoder(&want).Encode(&sent); err != nil {
			t.Fatal(err)
		}
		encoded := sent.marshal()
		if !bytes.Equal(encoded, want.Bytes()) {
			t.Fatalf("query %d differs from that of a new encoder", bucket)
		}
		var got query
		if err := got.unmarshal(encoded); err != nil || !reflect.DeepEqual(got, sent) {
			t.Fatalf("query %d was decoded as %+v: %v", bucket, got, err)
		}
		if bucket%3 == 0 && got.unmarshal(encoded[:len(encoded)-1]) == nil {
			t.Fatalf("query %d was decoded without its last byte", bucket)
		}
	}

	var q backend.Query
	allocations := testing.AllocsPerRun(100, func() { decodeQuery(encodeQuery(&q), &q) })
	if allocations > 700 { // with the race detector, a pool drops a quarter of its items
		t.Errorf("a query takes %v allocations", allocations)
	}
}

func TestInvalidAnswerIsNotALackOfALeader(t *testing.T) {
	r := &Router{config: Config{Logger: slog.New(slog.DiscardHandler)}}
	var q backend.Query
	r.takeAnswer(&q, []byte("not gob"))
	if q.Err != errInvalidAnswer {
		t.Errorf("an invalid answer is reported as: %v", q.Err)
	}
	r.takeAnswer(&q, nil)
	if q.Err != backend.ErrNoLeader {
		t.Errorf("no answer is reported as: %v", q.Err)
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
