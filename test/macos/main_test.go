package main

import (
	"maps"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

func TestImitate(t *testing.T) {
	mac := sources{"a/same.go": "same", "a/both.go": "old", "a/x_darwin.go": "old", "b/other.go": "//go:build !linux\nold"}
	linux := sources{"a/same.go": "same", "a/both.go": "old", "a/only.go": "//go:build linux\n\nold"}
	got, err := imitate(mac, linux, []substitution{{"a/", "old", "new"}})
	want := sources{"a/both.go": "new", "a/x_macos.go": "new", "b/other.go": "\nold", "a/only.go": "//go:build ignore\n\nold"}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if _, err := imitate(mac, linux, []substitution{{"b/", "same", "new"}}); err == nil || !strings.Contains(err.Error(), "same") {
		t.Errorf("a substitution that changes nothing gives %v", err)
	}
}

// TestSubstitutionsApply shows that .ci/macos needs an update, without the time of a run.
func TestSubstitutionsApply(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.NeedTools(t, "go")
	t.Chdir("../..")
	t.Setenv("GOFLAGS", "") // it may name the overlay
	testutil.Must(t, run(t.TempDir()))
}
