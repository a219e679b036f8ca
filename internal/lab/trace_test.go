package lab

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/trace"
)

var update = flag.Bool("update", false, "write the hashes of the traces to testdata")

// TestTraces: each lesson is the same everywhere and for ever, to the byte.
func TestTraces(t *testing.T) {
	t.Parallel()
	const name = "testdata/traces"
	var all strings.Builder
	each(t, func(t *testing.T, s *Scenario) {
		run, _ := lesson(t, s)
		hash := sha256.New()
		if err := trace.Write(hash, run); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&all, "%x %s\n", hash.Sum(nil)[:8], s.Name)
	})
	if *update {
		if err := os.WriteFile(name, []byte(all.String()), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	if got := all.String(); got != string(want) {
		t.Errorf("the traces are others than in %s. If that is on purpose: go test ./internal/lab -run Traces -update\n%s", name, got)
	}
}

// TestFormats writes every lesson in every format.
func TestFormats(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	each(t, func(t *testing.T, s *Scenario) {
		run, _ := lesson(t, s)
		for _, f := range Formats {
			var out bytes.Buffer
			err := f.Write(&out, run)
			if errors.Is(err, ErrNoFrames) && out.Len() == 0 {
				continue // TestCaptures checks which scenarios have frames
			}
			if err != nil || out.Len() == 0 {
				t.Errorf("%s: %d bytes, %v", f.Name, out.Len(), err)
			}
		}
	})
}
