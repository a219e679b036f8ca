//go:build !linux

package disk

// A kernelQueue exists only on Linux.
type kernelQueue struct{}

func (*Async) useDirect()                   {}
func (*kernelQueue) submit(ops []*Op) []*Op { return ops }
func (*kernelQueue) close() error           { return nil }
