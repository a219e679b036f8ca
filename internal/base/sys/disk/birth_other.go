//go:build !linux && !darwin && !windows

package disk

import "os"

// Birth returns 0, so a copy of a file cannot be told from the original.
func Birth(*os.File) uint64 { return 0 }
