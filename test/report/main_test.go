package main

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"weensydb/internal/testutil"
)

// TestReport runs the go command on packages that fail in different ways.
func TestReport(t *testing.T) {
	testutil.SoakOnly(t)
	cases := []struct{ name, source, detail, summary string }{
		{"pass", `func TestA(*testing.T) {}`, "ok  \tm/pass", " passed, 9 failed, 3 skipped, 1 declared"},
		{"allowed", `func TestA(t *testing.T) { t.Log("first"); t.Skip("no disk") }`, "ok  \tm/allowed", "SKIPPED: m/allowed TestA: no disk\n"},
		{"skip", `func TestA(t *testing.T) { t.Skip("broken") }`, "SKIPPED: m/skip TestA: broken\n", "FAILED: m/skip TestA: broken (this skip"},
		{"declared", `func TestA(t *testing.T) { t.Attr("skip", "declared"); t.Skip("heavy") }`, "ok  \tm/declared", " 1 declared"},
		{"other", `func TestA(t *testing.T) { t.Attr("a", "b"); t.Skip("heavy") }`, "ok  \tm/other", "FAILED: m/other TestA: heavy (this skip"},
		{"late", `func TestA(t *testing.T) { t.Fail(); t.Attr("skip", "declared"); t.Skip("heavy") }`, "heavy", "FAILED: m/late TestA"},
		{"fail", `func TestA(t *testing.T) { t.Error("mismatch") }`, "mismatch", "FAILED: m/fail TestA\n    a_test.go:3: mismatch\n"},
		{"crash", `func TestA(*testing.T) { go panic("boom"); select {} }`, "panic: boom", "FAILED: m/crash TestA (running when the process crashed or timed out)\n    panic: boom\n"},
		{"child", `func TestA(t *testing.T) { t.Error("log:\nWARNING: DATA RACE\nRead at") }`, "log:", "FAILED: m/child TestA\n    WARNING: DATA RACE\n    Read at\n"},
		{"hang", `func TestA(*testing.T) { select {} }`, "test timed out", "FAILED: m/hang TestA (running"},
		{"build", `func TestA(*testing.T) { missing() }`, "undefined: missing", "FAILED: m/build (build failed)"},
		{"setup", `func TestMain(*testing.M) { panic("early") }`, "panic: early", "FAILED: m/setup (outside"},
	}
	files := fstest.MapFS{"go.mod": {Data: []byte("module m\n")}}
	for _, c := range cases {
		files[c.name+"/a_test.go"] = &fstest.MapFile{Data: []byte("package a\nimport \"testing\"\n" + c.source)}
	}
	cmd := exec.Command("go", "test", "-json", "-vet=off", "-timeout=3s", "./...")
	cmd.Dir = t.TempDir()
	if err := os.CopyFS(cmd.Dir, files); err != nil {
		t.Fatal(err)
	}
	events, err := cmd.CombinedOutput()
	var out strings.Builder
	if report(bytes.NewReader(events), &out, "# a comment\n\nm/\\w+ TestA: no disk\n") {
		t.Errorf("no failure was reported; go test: %v", err)
	}
	for _, c := range cases {
		if !strings.Contains(out.String(), c.detail) || !strings.Contains(out.String(), c.summary) {
			t.Errorf("want %q and %q in:\n%s", c.detail, c.summary, &out)
		}
	}
}
