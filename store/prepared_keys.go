package store

import "weensydb/internal/core/storehook"

func init() {
	storehook.ChangedKeys = func(t storehook.Table, name string) [][]byte { return t.(*Table).changedKeys(name) }
}

// changedKeys implements storehook.ChangedKeys.
func (t *Table) changedKeys(name string) (keys [][]byte) {
	t.locksMu.Lock()
	defer t.locksMu.Unlock()
	p := t.ledger.open[name]
	if p == nil {
		return nil
	}
	for i := range p.effects {
		if e := &p.effects[i]; e.Kind == Put || e.Kind == Remove {
			keys = append(keys, e.Key)
		}
	}
	return keys
}
