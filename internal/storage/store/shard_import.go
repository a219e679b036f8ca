package store

// importedEffects returns the record that Import logs for the item in res. A move changes only keys
// that the Shard does not own, whose watchers follow the owner, so its records are Silent. A restore
// changes owned keys, which their watchers must learn.
func (t *Table) importedEffects(res *Result) []Effect {
	if t.access.Load().owns(res.effects[1].Key) {
		return res.effects[1:]
	}
	return res.effects[:]
}
