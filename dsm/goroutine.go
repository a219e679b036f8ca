//go:build amd64 || arm64

package dsm

import "unsafe"

// goroutine returns the runtime's descriptor of the calling goroutine.
func goroutine() unsafe.Pointer
