package wal

import "sync/atomic"

const (
	sampleInterval = 16 // blocks
	minSavingShare = 8  // compression must save one in so many bytes
)

// A compressionSampler limits compression to a sample of the blocks while it saves little. Incompressible values
// are slow to compress, because the codec still finds a match in each key. It judges by all samples so far, which
// suits items in random order. It is safe for concurrent use.
type compressionSampler struct {
	blocks     atomic.Int64
	raw, saved atomic.Int64 // bytes of the blocks that were not skipped
}

// skips reports whether the next block is stored without an attempt to compress it.
func (s *compressionSampler) skips() bool {
	number := s.blocks.Add(1)
	isSample := number < sampleInterval || number%sampleInterval == 0
	return !isSample && s.saved.Load() < s.raw.Load()/minSavingShare
}

// note takes the sizes of a block that was not skipped.
func (s *compressionSampler) note(raw, stored int) {
	s.saved.Add(int64(raw - stored))
	s.raw.Add(int64(raw))
}
