package trace_test

import (
	"strings"
	"testing"

	"weensydb/machine"
	"weensydb/trace"
)

func TestReadByteOrderMarkAndLongErrors(t *testing.T) {
	var text strings.Builder
	if err := trace.Write(&text, trace.Trace{Header: trace.Header{Version: 1, Nodes: []machine.NodeID{"a"}}}); err != nil {
		t.Fatal(err)
	}
	if _, err := trace.Read(strings.NewReader("\uFEFF" + text.String())); err != nil {
		t.Error(err)
	}
	for _, bad := range []string{`{"` + strings.Repeat("x", 10_000) + `":1}`, strings.Repeat("[", 20_000)} {
		if _, err := trace.Read(strings.NewReader(text.String() + bad)); err == nil || len(err.Error()) > 400 {
			t.Errorf("%.20s: %.500v", bad, err)
		}
	}
}
