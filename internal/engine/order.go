package engine

import (
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
)

// tendOrder does the background work of the ordered index. It sleeps while there is none.
func (s *sweeper) tendOrder() {
	table := s.engine.table
	tick := time.NewTicker(store.OrderTick) // The index may remain from an earlier role of the node.
	defer tick.Stop()
	for ticking := true; ; {
		select {
		case <-table.OrderWork():
			if !ticking {
				tick.Reset(store.OrderTick)
			}
			ticking = true
		case <-tick.C:
			ticking = table.AgeOrder()
			if !ticking {
				tick.Stop()
			}
		case <-s.quit:
			return
		}
		var pacer backend.Pacer
		for !chans.IsClosed(s.quit) && table.TendOrder() {
			pacer.Step()
		}
	}
}
