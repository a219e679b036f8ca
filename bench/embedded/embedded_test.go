//go:build linux

package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/testutil"
)

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) != "" {
		main()
		return
	}
	m.Run()
}

func TestQuick(t *testing.T) {
	dir := t.TempDir()
	if _, err := rival.FileSystem(dir); errors.Is(err, rival.ErrInMemory) {
		testutil.Lacks(t, "a temporary directory on a disk")
	}
	var out strings.Builder
	args := []string{"-dir", dir, "-profiles", dir, "-items", "1500", "-rounds", "2", "-duration", "20ms"}
	testutil.Must(t, run(t.Context(), args, &out))
	for _, w := range workloads {
		for _, c := range candidates {
			row := regexp.MustCompile(`(?m)^\| ` + w.name + ` \| ` + c.name + ` \| [1-9][\d,]* \|`)
			if c.cache == w.cache && !row.MatchString(out.String()) {
				t.Errorf("%s: no throughput of %s in\n%s", w.name, c.name, &out)
			}
		}
	}
	if profiles, _ := filepath.Glob(filepath.Join(dir, "*.pprof")); len(profiles) != len(workloads) {
		t.Errorf("profiles: %v", profiles)
	}
}

// TestValuesAreCopied: no store may gain by sharing memory with its caller.
func TestValuesAreCopied(t *testing.T) {
	for _, c := range candidates {
		s, err := c.open(t.TempDir(), 10)
		testutil.Must(t, err)
		key := keyOf(0)
		value := newValue(key)
		testutil.Must(t, s.set(key, value))
		clear(value)
		value, err = s.get(key)
		clear(value)
		if err = errors.Join(err, s.check(key), s.close()); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestBadFlags(t *testing.T) {
	for _, args := range []string{"-against oter", "-against otter,rocks", "-only scans", "-items 0", "-rounds 0", "x"} {
		if _, err := parse(strings.Fields(args)); err == nil {
			t.Errorf("%s was accepted", args)
		}
	}
}

func TestWrongListingFailsARound(t *testing.T) {
	for _, numbers := range [][]int{{}, {5}, {6, 5}, {4, 5}, {5, 6, 7}} {
		s := &store{list: func(_ string, _ int, _ bool, visit func(string, []byte)) error {
			for _, i := range numbers {
				visit(keyOf(i), newValue(keyOf(i)))
			}
			return nil
		}}
		if s.checkList(keyOf(4), 2, 10) == nil {
			t.Errorf("%v was accepted", numbers)
		}
	}
}

func TestWrongValueFailsARound(t *testing.T) {
	keys, err := newKeyStream(10)
	testutil.Must(t, err)
	for _, value := range [][]byte{nil, newValue(keyOf(10))} {
		s := &store{get: func(string) ([]byte, error) { return value, nil }}
		if _, err := workloads[0].run(s, keys, time.Minute); err == nil {
			t.Errorf("%q was accepted", value)
		}
	}
}
