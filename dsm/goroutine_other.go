//go:build !amd64 && !arm64

package dsm

import "unsafe"

func goroutine() unsafe.Pointer { return nil }
