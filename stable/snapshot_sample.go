package stable

const (
	sampleInterval = 16 // blocks
	minSavingShare = 16 // compression must save one in so many bytes
)

// A compressionSampler limits compression to a sample of the blocks while it saves little. Incompressible values
// are slow to compress, because the codec still finds a match in each key. It judges by all samples so far, which
// suits items in random order. A nil one skips no block.
type compressionSampler struct {
	blocks     int64
	raw, saved int64 // bytes of the blocks that were not skipped
}

// skips reports whether the next block is stored without an attempt to compress it.
func (s *compressionSampler) skips() bool {
	if s == nil {
		return false
	}
	s.blocks++
	isSample := s.blocks < sampleInterval || s.blocks%sampleInterval == 0
	return !isSample && s.saved < s.raw/minSavingShare
}

// note takes the sizes of a block that was not skipped.
func (s *compressionSampler) note(raw, stored int) {
	if s != nil {
		s.raw += int64(raw)
		s.saved += int64(raw - stored)
	}
}
