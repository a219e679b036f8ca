package store

// decideExchange swaps the values, client flags and marks of two keys. IDs and expiry
// stay with the key.
func decideExchange(v1, v2 *view, req *Request, res *Result) {
	if v1 == nil || v2 == nil {
		res.Status = NotFound
		return
	}
	res.Item, res.ID2 = v1.Item, v2.ID
	if string(req.Key) == string(req.Key2) {
		return
	}
	res.Item = exchanged(v1, v2)
	res.effects[0] = Effect{Kind: Put, Key: req.Key, Item: res.Item, FreshCAS: true}
	res.effects[1] = Effect{Kind: Put, Key: req.Key2, Item: exchanged(v2, v1), FreshCAS: true}
	res.effects[0].parts[0] = v2.value.detached()
	res.effects[1].parts[0] = v1.value.detached()
	res.n = 2
}

// exchanged is what the item v is once it has the value of other.
func exchanged(v, other *view) Item {
	n := v.Item
	n.Flags, n.Stale, n.Won = other.Flags, other.Stale, other.Won
	return n
}
