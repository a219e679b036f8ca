package trace_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"weensydb/trace"
)

func TestRead(t *testing.T) {
	text := written(t, "ndjson", sample())
	run, err := trace.Read(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(run, sample()) {
		t.Errorf("it comes back as %+v", run)
	}
	header, events, _ := strings.Cut(text, "\n")
	for name, c := range map[string]struct{ text, fault string }{
		"empty":           {"", "line 1: missing header"},
		"no JSON":         {"seq\n", "line 1: invalid character"},
		"a header only":   {header, ""},
		"no header":       {events, "line 1: json: unknown field"},
		"an old version":  {`{"version":0,"nodes":["1"]}`, "line 1: unsupported version 0"},
		"a typing error":  {strings.Replace(text, `"kind":"start"`, `"kid":"start"`, 1), `line 2: json: unknown field "kid"`},
		"half a line":     {text[:len(text)/2], "unexpected EOF"},
		"two in a line":   {header + header, "line 1: unexpected data"},
		"a line is lost":  {strings.Replace(text, "\n", "\n\n", 1), "line 2: EOF"},
		"an event twice":  {text + `{"seq":1,"kind":"start"}`, "line 45: unexpected sequence number 1"},
		"a line too long": {header + "\n" + strings.Repeat(" ", 1<<20), "line 2: bufio.Scanner: token too long"},
	} {
		_, err := trace.Read(strings.NewReader(c.text))
		if (err == nil) != (c.fault == "") || err != nil && !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%s: error %v, want %q", name, err, c.fault)
		}
	}
}

// FuzzRead wants of all that can be read that it has one canonical form, and that
// each format takes it.
func FuzzRead(f *testing.F) {
	f.Add([]byte(written(f, "ndjson", sample())))
	f.Add([]byte(`{"version":1,"nodes":["a b"]}` + "\n" + `{"seq":1,"node":"a b","kind":"<","vector":[1],"state":{"a": [1]}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		run, err := trace.Read(bytes.NewReader(text))
		if err != nil {
			return
		}
		canonical := written(t, "ndjson", run)
		again, err := trace.Read(strings.NewReader(canonical))
		if err != nil {
			t.Fatal(err)
		}
		if got := written(t, "ndjson", again); got != canonical {
			t.Errorf("%s\nbecomes\n%s", canonical, got)
		}
		for format := range formats {
			written(t, format, run)
		}
	})
}
