//go:build linux || darwin

package wal

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestIncidentSurvivesRestart makes changes that leave a valid older log, or none.
func TestIncidentSurvivesRestart(t *testing.T) {
	t.Parallel()
	segment := string(filepath.Separator) + segmentName(2)
	for name, c := range map[string]struct {
		moved, want string // what is replaced by its older copy, within the directory
		missing     bool   // nothing replaces it
	}{
		"older segment":     {segment, "had reached position 9, and now ends at 8", false},
		"older directory":   {"", "had reached position 9, and now ends at 8", false},
		"missing directory": {"", "the log is missing", true},
	} {
		for _, remedy := range []string{"put back", "accept"} {
			t.Run(name+", "+remedy, func(t *testing.T) {
				root := t.TempDir()
				dir, older, original := root+"/data", root+"/older", root+"/original"
				o := Options{Dir: dir, SegmentSize: 1 << 10, Logger: quiet}
				l := openPopulated(t, dir, time.Hour)
				noError(t, l.Close())
				l = open(t, o) // the control file is now at rest, and not clean
				noError(t, os.CopyFS(older, os.DirFS(dir)))
				produce(t, l, 1, 1)
				noError(t, os.Rename(dir+c.moved, original))
				if !c.missing {
					noError(t, os.Rename(older+c.moved, dir+c.moved))
				}
				wantFailure(t, l.Close(), "while in use")

				var damage *DamageError
				for range 2 {
					_, err := Open(o)
					if wantFailure(t, err, c.want); !errors.As(err, &damage) {
						t.Fatal(err)
					}
				}
				if !c.missing {
					_, err := Inspect(InspectOptions{Dir: dir})
					wantFailure(t, err, c.want)
				}
				want := uint64(9)
				if remedy == "accept" {
					noError(t, os.Remove(damage.File))
					want = map[bool]uint64{false: 8}[c.missing]
				} else {
					if !c.missing {
						noError(t, os.RemoveAll(dir+c.moved))
					}
					noError(t, os.Rename(original, dir+c.moved))
				}
				l = open(t, o)
				defer l.Close()
				if last, left := l.Recovery().Last, newDir(dir).incidents(); last != want || len(left) > 0 {
					t.Errorf("recovered up to %d, want %d; notes: %v", last, want, left)
				}
			})
		}
	}
}

func TestEmptiedDirectory(t *testing.T) {
	for _, member := range []bool{false, true} {
		dir := t.TempDir()
		l := openPopulated(t, dir, time.Hour)
		names, err := filepath.Glob(dir + "/*")
		noError(t, err)
		for _, name := range names {
			noError(t, os.Remove(name))
		}
		wantFailure(t, l.Close(), "while in use")
		l, err = Open(Options{Dir: dir, SegmentSize: 1 << 10, Member: member, Logger: quiet})
		if member { // it joins again
			noError(t, err)
			noError(t, l.Close())
		} else {
			wantFailure(t, err, "the log is missing")
		}
	}
}

// TestEmptyIncident has the note that a full disk leaves.
func TestEmptyIncident(t *testing.T) {
	dir := t.TempDir()
	noError(t, openPopulated(t, dir, time.Hour).Close())
	noError(t, os.WriteFile(filepath.Join(dir, incidentName), nil, 0o600))
	_, err := Open(Options{Dir: dir, Logger: quiet})
	wantFailure(t, err, "remove "+filepath.Join(dir, incidentName))
}
