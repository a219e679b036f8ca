package storeop

// The flags of a placeholder that client.Fetch has stored with Add. It has no marks, and a wrapper may have given it
// a value.
const (
	PlaceholderFlags     = 0x2f657463
	HighPlaceholderFlags = PlaceholderFlags &^ 0xffff
)

// IsPlaceholder reports whether an item, whose value has size bytes, only stands for a load in progress. won and stale
// are its marks. An empty value that was invalidated is still a value.
func IsPlaceholder(flags uint32, size int, won, stale bool) bool {
	vivified := size == 0 && flags == 0 && won && !stale
	return vivified || flags == PlaceholderFlags || flags == HighPlaceholderFlags
}
