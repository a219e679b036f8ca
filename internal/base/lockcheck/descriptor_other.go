//go:build lockcheck && !amd64

package lockcheck

import "unsafe"

// descriptor returns nil: only amd64 has the code that finds a goroutine's descriptor.
func descriptor() unsafe.Pointer { return nil }
