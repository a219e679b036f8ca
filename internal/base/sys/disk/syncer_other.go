//go:build !linux

package disk

import "os"

// A Syncer exists only on Linux.
type Syncer struct{}

// NewSyncer returns nil.
func NewSyncer(*os.File) *Syncer { return nil }

// Sync syncs nothing.
func (*Syncer) Sync() (done bool, err error) { return false, nil }

// Close does nothing.
func (*Syncer) Close() error { return nil }
