package server

import "weensydb/internal/backend"

// nodeStats answers "stats node", which tells a client what share of a cluster the other reports cover.
// It needs no leader.
func (e *env) nodeStats(w rows) {
	b, isMember := e.Backend.(backend.MemberReporter)
	if !isMember {
		w.stat("nodes", 1)
		w.end()
		return
	}
	id, nodes := b.Member()
	w.stat("node", id)
	if _, owners, own := e.directory(); owners != nil {
		w.stat("shard", own)
	}
	w.stat("nodes", nodes)
	w.end()
}
