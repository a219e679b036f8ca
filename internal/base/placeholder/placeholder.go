// Package placeholder recognizes the items that stand for a load in progress. The Table and its clients share these
// flags.
package placeholder

const (
	// Flags are those of a placeholder that client.Fetch has stored with Add. It has no marks, and a wrapper may have
	// given it a value.
	Flags = 0x2f657463

	// HighFlags replace Flags for wrappers that give the low bits a meaning, such as "compressed".
	HighFlags = Flags &^ 0xffff

	// UnreadFlags are the flags of the empty item that a Get with Vivify wins if the SSD has not delivered
	// the value in time. The stored item is not a placeholder, and must outlast a load that fails.
	UnreadFlags = 1 << 28
)

// Is reports whether an item, whose value has size bytes, only stands for a load in progress. won and stale
// are its marks. An empty value that was invalidated is still a value.
func Is(flags uint32, size int, won, stale bool) bool {
	vivified := size == 0 && flags == 0 && won && !stale
	return vivified || flags == Flags || flags == HighFlags
}
