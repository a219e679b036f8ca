package stable

// behind looks at what is behind the batches of segment i, from an offset on. It
// is blank; or it is the torn tail, which is noted; or it is damage.
func (s *scan) behind(i int, at int64) error {
	last, err := s.window.lastByte(at)
	if err != nil || last == at {
		return err
	}
	if s.found.Cut.Bytes > 0 {
		return s.damage(i, at, "the segment has data, but the earlier segment %s ends in an incomplete batch", s.found.Cut.File)
	}
	if err := s.judgeTail(i, at, last); err != nil {
		return err
	}
	s.found.Cut = Cut{s.fs.Path(s.segments[i].name), at, last - at}
	return nil
}

// judgeTail refuses what cannot be the one batch that was in flight. The bytes
// from at to last are not a batch that follows the one before.
func (s *scan) judgeTail(i int, at, last int64) error {
	b, ok, err := s.window.bytes(at, batchHeaderSize)
	if err != nil {
		return err
	}
	if !ok {
		return s.damage(i, at, "unexpected data at the end of the segment")
	}
	h, _, ok := parseBatchHeader(b, s.segments[i].salt)
	switch {
	case !ok:
		return s.findBatch(i, at+batchAlign)
	case !s.chained(&h):
		return s.damage(i, at, "the batch does not follow the one before it")
	case !s.numbered(&h):
		return s.damage(i, at, "the batch begins with position %d, and the last one was %d", h.first, s.last)
	case int64(h.length) > s.segments[i].size-at-batchHeaderSize:
		return s.damage(i, at, "the batch is longer than its segment")
	case last > at+batchHeaderSize+int64(h.length):
		return s.damage(i, at, "the batch is incomplete, but later data follows it")
	}
	return nil
}

// findBatch looks for the header of a later batch, from an offset on: it would
// prove that the one before was whole. The header is enough, its payload may be
// torn. An earlier batch proves nothing: somebody may have stored a copy of it as
// a value, which is now part of the torn tail.
func (s *scan) findBatch(i int, from int64) error {
	for at := from; ; at += batchAlign {
		b, ok, err := s.window.bytes(at, batchHeaderSize)
		if err != nil || !ok {
			return err
		}
		if h, _, ok := parseBatchHeader(b, s.segments[i].salt); ok && h.first > s.last {
			return s.damage(i, from-batchAlign, "the batch is incomplete, but a later batch follows at byte %d", at)
		}
	}
}

// cut overwrites the torn tail with zeros, and syncs that (I7).
func (s *scan) cut() error {
	c := s.found.Cut
	for _, seg := range s.segments {
		if s.fs.Path(seg.name) != c.File {
			continue
		}
		for at, end := c.Offset, c.Offset+c.Bytes; at < end; {
			n := min(end-at, int64(len(zeros)))
			if err := overwrite(seg.file, zeros[:n], at); err != nil {
				return err
			}
			at += n
		}
		return seg.file.Sync()
	}
	return nil
}
