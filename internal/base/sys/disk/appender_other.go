//go:build !linux

package disk

import "os"

// An Appender exists only on Linux.
type Appender struct{}

// NewAppender returns nil.
func NewAppender(*os.File) *Appender { return nil }

// Write writes nothing.
func (*Appender) Write([]byte, int64, bool) (done bool, err error) { return false, nil }

// Close does nothing.
func (*Appender) Close() error { return nil }
