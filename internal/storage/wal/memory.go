package wal

import (
	"io"
	"io/fs"
	"maps"
	"slices"
	"sync"

	"weensydb/internal/base/sparse"
)

// NewMemoryFS returns an empty directory in memory, for one Log. Its files are dropped when that Log is closed.
func NewMemoryFS() FS { return &memoryFS{files: map[string]*memoryFile{}} }

type memoryFS struct {
	mu    sync.Mutex // guards files
	files map[string]*memoryFile
}

func (m *memoryFS) Path(name string) string  { return name }
func (m *memoryFS) SyncDir() error           { return nil }
func (m *memoryFS) Lock() (io.Closer, error) { return m, nil }

func (m *memoryFS) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.files)
	return nil
}

func (m *memoryFS) Open(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.files[name] == nil {
		return nil, fs.ErrNotExist
	}
	return m.files[name], nil
}

func (m *memoryFS) Create(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.files[name] = new(memoryFile)
	return m.files[name], nil
}

func (m *memoryFS) Rename(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	file := m.files[from]
	if file == nil {
		return fs.ErrNotExist
	}
	delete(m.files, from)
	m.files[to] = file
	return nil
}

func (m *memoryFS) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.files, name)
	return nil
}

func (m *memoryFS) List() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.files)), nil
}

type memoryFile struct {
	mu      sync.Mutex // guards content
	content sparse.Content
}

func (f *memoryFile) Sync() error  { return nil }
func (f *memoryFile) Close() error { return nil }

func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := f.content.Read(b, at)
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memoryFile) WriteAt(b []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.content.Put(at, b)
	return len(b), nil
}

func (f *memoryFile) Size() (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.content.Size(), nil
}
