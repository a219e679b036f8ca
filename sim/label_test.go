package sim

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestLabel(t *testing.T) {
	type joinCluster struct{}
	type SetLimit struct {
		MaxSize int
		For     time.Duration
		Why     error
	}
	type nested struct {
		nodes []string
		votes map[string]bool
		limit *struct{ Bytes int }
	}
	type ring struct{ Next *ring }
	cycle := &ring{}
	cycle.Next = cycle
	for want, v := range map[string]any{
		"attack at dawn": "attack at dawn",
		"7":              7,
		"none":           nil,
		"5ms":            5 * time.Millisecond,
		"disk full":      errors.New("disk full"),
		"join cluster":   joinCluster{},
		"set limit: max size 3, for 1s, why none":                   &SetLimit{MaxSize: 3, For: time.Second},
		"nested: nodes 1 2, votes a=true b=false, limit (bytes 10)": nested{[]string{"1", "2"}, map[string]bool{"b": false, "a": true}, &struct{ Bytes int }{10}},
		"ring: next (next (next ...))":                              cycle,
	} {
		if got := text(v); got != want {
			t.Errorf("label %q, want %q", got, want)
		}
	}
}

func TestRecordsLabel(t *testing.T) {
	for want, records := range map[string][]string{
		"READY":             {`"READY"`},
		`{"n":1}; 7; start`: {`{"n":1}`, "7", "start"},
		"2 bytes":           {"\xff\x01"},
		strings.Repeat("x", 40) + " [...] " + strings.Repeat("x", 40): {strings.Repeat("x", 9000)},
	} {
		var log [][]byte
		for _, record := range records {
			log = append(log, []byte(record))
		}
		if got := new(Scenario).recordsLabel("1", log); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
