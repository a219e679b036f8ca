package lock

import "maps"

// A shrinkingMap is a map that releases the memory of deleted entries, which a Go map keeps.
// Its zero value is empty.
type shrinkingMap[K comparable, V any] struct {
	all  map[K]V // changed only by put and remove
	peak int     // the most entries that all has had
}

// minEntries is how many entries the smallest Go map has space for.
const minEntries = 8

func (m *shrinkingMap[K, V]) put(key K, value V) {
	if m.all == nil {
		m.all = map[K]V{}
	}
	m.all[key] = value
	m.peak = max(m.peak, len(m.all))
}

func (m *shrinkingMap[K, V]) remove(key K) {
	delete(m.all, key)
	if m.peak <= minEntries || len(m.all) > m.peak/4 {
		return
	}
	smaller := make(map[K]V, len(m.all))
	maps.Copy(smaller, m.all) // maps.Clone would keep the capacity
	m.all, m.peak = smaller, len(smaller)
}

// unused returns the bytes that deleted entries still occupy.
func (m *shrinkingMap[K, V]) unused() int64 {
	return int64(max(0, m.peak-max(len(m.all), minEntries))) * mapEntry
}
