package client

// A Range selects the items of a listing, and their order. The zero value is all items, in the byte order of their
// keys.
//
// To read the next page, set After to the last key of the previous one, or Before in a reverse listing.
type Range struct {
	// Prefix is what the keys begin with. A user needs the read right for it.
	// End it with a separator: "user:ann" also selects the keys of "user:anna".
	Prefix string

	// After and Before, unless they are empty, select the keys above and below them. They are complete keys, which
	// need not exist and are not included. Their meaning does not depend on Reverse.
	After, Before string

	Reverse  bool // list in descending order
	Limit    int  // the maximum number of items; 0 means no limit
	KeysOnly bool // omit the values; the listing then does not wait for keys that a prepared transaction holds
}
