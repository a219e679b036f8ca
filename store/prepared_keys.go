package store

import "weensydb/internal/core/storehook"

func init() {
	storehook.ChangedKeys = func(t storehook.Table, name string) [][]byte { return t.(*Table).locks.changedKeys(name) }
}

// changedKeys implements storehook.ChangedKeys.
func (m *lockManager) changedKeys(name string) (keys [][]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.ledger.open[name]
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
