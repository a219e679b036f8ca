//go:build linux

package main

import (
	"testing"

	"github.com/google/pprof/profile"
)

func TestPartOf(t *testing.T) {
	for _, c := range []struct {
		want  string
		stack []string // the innermost first
	}{
		{"kernel", []string{"internal/runtime/syscall.Syscall6", "weensydb/server.send"}},
		{"copies", []string{"runtime.memmove", "weensydb/store.(*Arena).append"}},
		{"wire", []string{"bytes.IndexByte", "weensydb/wire.(*Parser).nextLine", "weensydb/server.(*Session).Step"}},
		{"table", []string{"weensydb/store.(*stripe).find", "weensydb/internal/engine.(*Engine).Execute"}},
		{"server", []string{"weensydb/server.(*Session).Step"}},
		{"server", []string{"weensydb/internal/engine.(*sweeper).run"}},
		{"Go runtime", []string{"runtime.schedule", "runtime.mcall"}},
	} {
		s := &profile.Sample{}
		for _, name := range c.stack {
			s.Location = append(s.Location, &profile.Location{Line: []profile.Line{{Function: &profile.Function{Name: name}}}})
		}
		if got := partOf(s); got != c.want {
			t.Errorf("%v: %s, want %s", c.stack, got, c.want)
		}
	}
}
