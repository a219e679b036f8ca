package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/BurntSushi/toml"

	"weensydb/internal/backend"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// A config is the content of weensydb.toml.
type config map[string]any

func parseConfig(content string) (config, error) {
	text, err := textio.ReadText(strings.NewReader(content), maxDescription)
	if err == nil {
		err = serve.CheckTOMLShape(text, maxEntries)
	}
	var c config
	if err == nil {
		_, err = toml.Decode(text, &c)
	}
	return c, err
}

// text returns a single value as a flag would have it, or "".
func (c config) text(name string) string {
	if c[name] == nil {
		return ""
	}
	return strings.TrimSpace(fmt.Sprint(c[name]))
}

// dir returns the data directory, or "" if there is none that the service could use.
func (c config) dir() string {
	if !path.IsAbs(c.text("dir")) {
		return ""
	}
	return strings.Replace(path.Clean(c.text("dir")), "/var/lib/private/", "/var/lib/", 1)
}

// eviction returns the name of the policy.
func (c config) eviction() string { return cmp.Or(c.text("evict"), store.EvictNone.String()) }

// fixedSettings say where the data is, and which member it belongs to.
var fixedSettings = []string{"dir", "advertise", "shard", "max-item-size"}

// A dataDir is what a data directory holds.
type dataDir struct {
	path     string
	kind     dataKind
	identity group.Identity // of a member
	err      error          // why it is unreadable
}

type dataKind int

const (
	noData      dataKind = iota
	emptyServer          // a single server without items or messages
	singleServer
	member
	unreadable
)

func (d dataDir) hasData() bool { return d.kind != noData && d.kind != emptyServer }

// unlocked lets a directory be read while a server uses it.
type unlocked struct{ wal.FS }

func (unlocked) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }

// examine changes nothing. If a running server replaces a file meanwhile, the directory may seem unreadable.
func (m *machine) examine(dir string) dataDir {
	if dir == "" {
		return dataDir{}
	}
	// Until its first start, systemd has not linked the service's directory to its place under /var/lib/private.
	place := m.path(dir)
	if _, err := os.Lstat(m.path(stateDir)); errors.Is(err, fs.ErrNotExist) {
		place = m.path(strings.Replace(dir, "/var/lib/", "/var/lib/private/", 1))
	}
	if _, err := os.Stat(place); errors.Is(err, fs.ErrNotExist) {
		return dataDir{path: dir}
	}
	files, err := wal.Dir(place)
	if err != nil {
		return dataDir{path: dir, kind: unreadable, err: err}
	}
	switch identity, err := storage.ReadCurrentIdentity(unlocked{files}); {
	case err == nil:
		return dataDir{path: dir, kind: member, identity: identity}
	case errors.Is(err, storage.ErrEmpty):
		return dataDir{path: dir}
	case !errors.Is(err, storage.ErrSingleNode):
		return dataDir{path: dir, kind: unreadable, err: err}
	case isEmptyServer(unlocked{files}):
		return dataDir{path: dir, kind: emptyServer}
	}
	return dataDir{path: dir, kind: singleServer}
}

// A census tracks the keys of a small database. It gives up on any other.
type census struct{ keys map[string]bool }

const maxCensus = 1 << 16 // keys

var errHasData = errors.New("the database has data")

func (c *census) note(_ uint64, r *store.Record) error {
	for _, e := range r.Effects {
		switch e.Kind {
		case store.Put:
			c.keys[string(e.Key)] = true
		case store.Remove:
			delete(c.keys, string(e.Key))
		case store.FlushIt:
			clear(c.keys)
		case store.Promise, store.Kind(lock.Sent), store.Kind(lock.Enqueued):
			return errHasData
		}
	}
	if len(c.keys) > maxCensus {
		return errHasData
	}
	return nil
}

// isEmptyServer is false in doubt: for expired items, for acknowledged messages, and after any error.
func isEmptyServer(dir wal.FS) bool {
	c := &census{keys: map[string]bool{}}
	var snapshotErr error
	_, err := wal.Inspect(wal.InspectOptions{
		FS: dir,
		OnSnapshot: func(s *wal.Snapshot) error {
			snapshotErr = s.Blocks(1, func(block []byte) error { return backend.EachRecord(block, c.note) })
			return snapshotErr
		},
		OnRecord: func(e wal.Entry) error {
			if snapshotErr != nil {
				return snapshotErr
			}
			record, err := store.ParseRecord(e.Payload)
			return cmp.Or(err, c.note(e.Position, &record))
		},
	})
	return err == nil && len(c.keys) == 0
}
