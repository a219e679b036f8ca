package archive

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
)

// SingleWriter returns a Store whose Create also works if s ignores or rejects the condition. It looks for the
// object first, so it replaces one only if another writer creates that at the same time.
func SingleWriter(s Store) Store { return &singleWriter{Store: s} }

type singleWriter struct {
	Store
	rejected atomic.Bool // the Store has rejected a condition
}

func (s *singleWriter) Create(ctx context.Context, name string, data []byte) error {
	_, err := readRange(ctx, s.Store, name, 1)
	if err == nil {
		return &fs.PathError{Op: "create", Path: name, Err: fs.ErrExist}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if !s.rejected.Load() {
		err := s.Store.Create(ctx, name, data)
		if !errors.Is(err, ErrUnconditional) {
			return err
		}
		s.rejected.Store(true)
	}
	return s.Upload(ctx, name, bytes.NewReader(data), int64(len(data)))
}
