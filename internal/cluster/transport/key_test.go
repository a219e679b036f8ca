package transport

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil"
)

var must = testutil.Must

func textOf(t *testing.T, k *Key) string {
	text, err := os.ReadFile(k.path)
	must(t, err)
	return string(text)
}

func loadText(t *testing.T, text string) (*Key, error) {
	path := filepath.Join(t.TempDir(), "copy.key")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return LoadKey(path)
}

func TestCreateKey(t *testing.T) {
	key := newKey(t)
	before := textOf(t, key)
	if _, err := CreateKey(key.path); !errors.Is(err, fs.ErrExist) || textOf(t, key) != before {
		t.Errorf("creating it again: %v", err)
	}
	must(t, RotateKeyFile(key.path, StepAdd))
	if info, _ := os.Stat(key.path); info.Mode().Perm() != 0o600 && runtime.GOOS != "windows" {
		t.Errorf("the mode is %v", info.Mode())
	}
	if _, err := LoadKey(key.path + "x"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("loading a missing file: %v", err)
	}
}

func TestKeyFileFormats(t *testing.T) {
	key := newKey(t)
	text, other := textOf(t, key), textOf(t, newKey(t))
	const private = "-----BEGIN PRIVATE"
	for _, valid := range []string{"\ufeff" + text, strings.ReplaceAll(text, "\n", "\r\n"), "# a comment\n" + strings.TrimSpace(text)} {
		if k, err := loadText(t, valid); err != nil || !slices.Equal(k.Fingerprints(), key.Fingerprints()) {
			t.Errorf("%.30q: %v", valid, err)
		}
	}
	for _, c := range [][2]string{
		{"", "found 0 PEM blocks"},
		{text[:strings.Index(text, private)], "found 1 PEM blocks"},
		{text + other + other, "found 6 PEM blocks"},
		{text + other[:100], "truncated"},
		{text[:strings.Index(text, private)] + other[strings.Index(other, private):], "does not match"},
		{text + strings.Repeat("\n", maxKeyFile), "64KiB"},
	} {
		if _, err := loadText(t, c[0]); err == nil || !strings.Contains(err.Error(), c[1]) || !strings.Contains(err.Error(), "copy.key") {
			t.Errorf("got %v, want %q and the file name", err, c[1])
		}
	}
	if _, err := LoadKey(t.TempDir()); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a directory: %v", err)
	}
	before := key.Fingerprints()
	must(t, os.WriteFile(key.path, nil, 0o600))
	if key.Reload() == nil || !slices.Equal(key.Fingerprints(), before) {
		t.Error("an empty file has changed the key")
	}
}

// A node accepts a key file that is one step ahead or behind, and no other.
func TestRotation(t *testing.T) {
	t.Parallel()
	file := newKey(t)
	steps := []RotationStep{StepAdd, StepSwitch, StepRetire}
	texts := []string{textOf(t, file)}
	for i, step := range steps {
		for j, other := range steps {
			if j != i && RotateKeyFile(file.path, other) == nil {
				t.Fatalf("step %d ran in place of step %d", j, i)
			}
		}
		must(t, RotateKeyFile(file.path, step))
		texts = append(texts, textOf(t, file))
	}
	var keys []*Key
	for _, text := range texts {
		key, err := loadText(t, text)
		must(t, err)
		keys = append(keys, key)
	}
	for i, key := range keys {
		n := newNode(t, key, 1)
		patiently(n)
		n.call = func(context.Context, []byte) []byte { return nil }
		n.start(t, group.Membership{})
		for j, caller := range keys {
			_, err := Dialer{Key: caller}.Call(t.Context(), n.addr(), 0, nil)
			if max(i-j, j-i) > 1 {
				err = checkRefusal(err, WrongKey, "wrong cluster key")
			}
			if err != nil {
				t.Errorf("a node at step %d, a caller at step %d: %v", i, j, err)
			}
		}
	}
}

func TestReloadClosesConnectionsOfARetiredKey(t *testing.T) {
	t.Parallel()
	key := newKey(t)
	old, err := LoadKey(key.path)
	must(t, err)
	a, b := newNode(t, key, 1), newNode(t, old, 2)
	startPair(t, a, b)
	reach(t, a, b, 1)
	reach(t, b, a, 1)
	must(t, errors.Join(RotateKeyFile(key.path, StepAdd), RotateKeyFile(key.path, StepSwitch), RotateKeyFile(key.path, StepRetire), key.Reload()))
	a.awaitRefusal(t, 2, WrongKey, old.Fingerprints()[0])
	b.awaitRefusal(t, 1, WrongKey, key.Fingerprints()[0])
	must(t, old.Reload())
	reach(t, a, b, 2)
	a.Close()
	key.mu.Lock()
	defer key.mu.Unlock()
	if len(key.conns) > 0 {
		t.Errorf("the key still tracks %d connections", len(key.conns))
	}
}
