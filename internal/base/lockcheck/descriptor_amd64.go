//go:build lockcheck

package lockcheck

import "unsafe"

// descriptor returns the runtime's descriptor of this goroutine.
func descriptor() unsafe.Pointer
