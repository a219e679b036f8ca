//go:build !linux

package server

// Other systems size send buffers themselves. A small fixed size would deadlock clients that send
// a long pipeline before they read.
type (
	connQueues struct{}
	connQueue  struct{}
)

func newConnQueue(*conn) *connQueue { return nil }
func (*connQueue) beginWrite()      {}
func (*connQueue) endWrite()        {}
func (*connQueue) drain() error     { return nil }
