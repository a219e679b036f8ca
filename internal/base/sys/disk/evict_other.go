//go:build !linux

package disk

import "os"

// Evict does nothing.
func Evict(*os.File) {}
