// Package archivetest has a Store in memory, with faults, and the checks that every Store must pass.
package archivetest

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weensydb/internal/base/chans"
)

// Memory is an archive.Store. The zero value is empty, and has no faults and no latency.
type Memory struct {
	Latency       time.Duration // of each request, and of each page of a listing
	Unconditional bool          // Create replaces an object

	mu       sync.Mutex // guards the rest
	objects  map[string][]byte
	listings map[string][]string // a cache, by directory
	fault    Fault
	requests int
}

// A Fault is asked before each request. op is "create", "upload", "open", "list" or "delete". It may block.
type Fault func(op, name string) error

// Errors for a Fault.
var (
	ErrDown      = errors.New("the store is down")
	ErrLostReply = errors.New("the store's reply was lost") // the request takes effect nevertheless
)

// SetFault sets the Fault, or with nil ends it.
func (m *Memory) SetFault(f Fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fault = f
}

// Requests returns their number so far.
func (m *Memory) Requests() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.requests
}

// request calls do under the lock, unless there is a fault.
func (m *Memory) request(ctx context.Context, op, name string, do func() error) error {
	m.mu.Lock()
	fault := m.fault
	m.requests++
	m.mu.Unlock()
	if m.Latency > 0 {
		chans.Sleep(ctx, m.Latency)
	}
	err := ctx.Err()
	if err == nil && fault != nil {
		err = fault(op, name)
	}
	if err != nil && err != ErrLostReply {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if failure := do(); err == nil {
		return failure
	}
	return err
}

// Get returns an object, or nil.
func (m *Memory) Get(name string) []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	return bytes.Clone(m.objects[name])
}

// Set replaces an object, or with nil removes it.
func (m *Memory) Set(name string, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.setLocked(name, data)
}

func (m *Memory) setLocked(name string, data []byte) {
	if m.objects == nil {
		m.objects = map[string][]byte{}
	}
	maps.DeleteFunc(m.listings, func(dir string, _ []string) bool { return strings.HasPrefix(name, dir) })
	if m.objects[name] = data; data == nil {
		delete(m.objects, name)
	}
}

// Names returns the sorted names of the objects that contain a text.
func (m *Memory) Names(containing string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.objects)), func(name string) bool { return !strings.Contains(name, containing) })
}

// Create implements archive.Store.
func (m *Memory) Create(ctx context.Context, name string, data []byte) error {
	return m.request(ctx, "create", name, func() error {
		if m.objects[name] != nil && !m.Unconditional {
			return fs.ErrExist
		}
		m.setLocked(name, append([]byte{}, data...))
		return nil
	})
}

// Upload implements archive.Store.
func (m *Memory) Upload(ctx context.Context, name string, data io.Reader, _ int64) error {
	all, err := io.ReadAll(data)
	if err != nil {
		return err
	}
	return m.request(ctx, "upload", name, func() error {
		m.setLocked(name, all)
		return nil
	})
}

// Open implements archive.Store.
func (m *Memory) Open(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	var data []byte
	err := m.request(ctx, "open", name, func() error {
		if data = m.objects[name]; data == nil {
			return fs.ErrNotExist
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	data = data[min(offset, int64(len(data))):]
	data = data[:min(length, int64(len(data)))]
	return io.NopCloser(bytes.NewReader(data)), nil
}

// pageSize is that of S3.
const pageSize = 1000

// List implements archive.Store.
func (m *Memory) List(ctx context.Context, dir, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for last, more := after, true; more; {
			var page []string
			err := m.request(ctx, "list", dir, func() error {
				names := m.listingLocked(dir)
				first, _ := slices.BinarySearch(names, last+"\x00")
				page = names[first:min(first+pageSize, len(names))]
				return nil
			})
			if err != nil {
				yield("", err)
				return
			}
			for _, last = range page {
				if !yield(last, nil) {
					return
				}
			}
			more = len(page) == pageSize
		}
	}
}

func (m *Memory) listingLocked(dir string) []string {
	if names, ok := m.listings[dir]; ok {
		return names
	}
	prefix := strings.TrimPrefix(dir+"/", "/")
	entries := map[string]bool{}
	for name := range m.objects {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			entry, _, _ := strings.Cut(rest, "/")
			entries[entry] = true
		}
	}
	if m.listings == nil {
		m.listings = map[string][]string{}
	}
	m.listings[dir] = slices.Sorted(maps.Keys(entries))
	return m.listings[dir]
}

// Delete implements archive.Store.
func (m *Memory) Delete(ctx context.Context, name string) error {
	return m.request(ctx, "delete", name, func() error {
		m.setLocked(name, nil)
		return nil
	})
}
