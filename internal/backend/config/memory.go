package config

// maxBuffers bounds the part of the memory that is for connections' buffers,
// unless a single large item needs more.
const maxBuffers = 512 << 20

// ItemsMemory returns the part of a memory limit that holds items. The buffers of connections have the rest to
// themselves, so that a full database can still be read, and greedy clients cannot push items out. It suffices for
// the largest item on its way in and out: while a buffer grows there are two, and sizes are powers of two.
func ItemsMemory(memory, maxItemSize int64) int64 {
	buffers := max(min(memory/8, maxBuffers), min(4*maxItemSize, memory/2))
	return memory - buffers
}

// MinMemory is the lowest Settings.Memory: every stripe of the Table needs some pages.
const MinMemory = 16 << 20

// MemoryFor returns the Settings.Memory that leaves the wanted memory for items, and the memory for
// items, which is more if a minimum applies. It adds the buffers and space to move one item.
func MemoryFor(wanted, maxItemSize int64) (memory, items int64) {
	arena := wanted + maxItemSize
	memory = arena + max(min(arena/7, maxBuffers), 4*maxItemSize)
	if least := max(MinMemory, 8*maxItemSize); memory < least {
		return least, ItemsMemory(least, maxItemSize) - maxItemSize
	}
	return memory, wanted
}

// withTotalMemory resolves MemoryForItems. items is 0 without it.
func (c Settings) withTotalMemory() (resolved Settings, items int64) {
	if c.MemoryForItems && c.Memory >= 0 {
		d := c.WithDefaults()
		c.Memory, items = MemoryFor(d.Memory, d.MaxItemSize)
		c.MemoryForItems = false
	}
	return c, items
}
