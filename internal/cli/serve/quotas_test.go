package serve

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/testutil"
)

func TestPollFollowsQuotas(t *testing.T) {
	file := testutil.TempFile(t, "a 0B\n")
	o := Options{Config: config.Settings{Cache: true, NoEviction: true, CacheFile: filepath.Join(t.TempDir(), "cache")}}
	must(t, o.LoadQuotas(file))
	db, err := weensydb.Open(weensydb.Config(o.Config))
	must(t, err)
	defer db.Close()
	key := "a"
	for _, step := range []struct {
		text, logged string
		want         error
	}{
		{"", "is empty", weensydb.ErrNoMemory},
		{"a 1000", "half written", weensydb.ErrNoMemory},
		{"a 1M\nb\n", "line 2", weensydb.ErrNoMemory},
		{"a 1000M\n", "more than the usable memory of 55MiB", nil},
		{"# none yet\n", "no line for *", nil},
		{"* 1B\n", "reloaded the quotas", weensydb.ErrNoMemory},
	} {
		must(t, os.WriteFile(file, []byte(step.text), 0o600))
		expectPolls(t, o.files[0], step.logged)
		key += "a"
		if err := db.Set(t.Context(), key, nil); !errors.Is(err, step.want) {
			t.Errorf("after %q: got %v, want %v", step.text, err, step.want)
		}
	}

	must(t, db.Close())
	must(t, os.WriteFile(file, []byte("aa 1B\n"), 0o600))
	expectPolls(t, o.files[0], "reloaded") // it must not count the freed Table
	db, err = weensydb.Open(weensydb.Config(o.Config))
	must(t, err)
	defer db.Close()
	_, err = db.Get(t.Context(), key[1:]) // a warm restart may exceed the quota
	must(t, err)
}
