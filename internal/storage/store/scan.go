package store

// Scan calls visit for every item that is alive in one bucket, and returns the
// position that they rest on. It holds a lock meanwhile: visit must not block,
// must not call the Table, and must not keep the key. A full scan visits every
// bucket from 0 to Buckets-1; it sees every item that is there all the time,
// once.
func (t *Table) Scan(bucket int, now int64, visit func(key []byte, it *Item, size int)) (position uint64) {
	return t.scan(bucket, now, func(v *view) { visit(v.key, &v.Item, v.size()+slotSize) })
}

// ScanLengths is like Scan, but passes the length of the value instead of the item's size.
func (t *Table) ScanLengths(bucket int, now int64, visit func(key []byte, it *Item, length int)) (position uint64) {
	return t.scan(bucket, now, func(v *view) { visit(v.key, &v.Item, v.value.len()) })
}

func (t *Table) scan(bucket int, now int64, visit func(*view)) (position uint64) {
	t.clock.advance(now)
	s := &t.stripes[bucket/bucketCount]
	s.mu.Lock()
	defer s.mu.Unlock()
	var at Result
	floor := t.instant(&at)
	s.bucket(t.arena, bucket%bucketCount, func(_ int, v *view) {
		if v.position >= floor && t.access.Load().owns(v.key) && !t.clock.expires(v, at.Now) && t.resolve(v) {
			visit(v)
		}
	})
	return max(s.newest, floor)
}
