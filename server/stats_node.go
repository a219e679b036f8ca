package server

// nodeStats answers "stats node", which tells a client what share of a cluster the other reports cover.
// It needs no leader.
func (e *env) nodeStats(w rows) {
	if e.Member == nil {
		w.stat("nodes", 1)
		w.end()
		return
	}
	id, nodes := e.Member()
	w.stat("node", id)
	if _, owners, own := e.directory(); owners != nil {
		w.stat("shard", own)
	}
	w.stat("nodes", nodes)
	w.end()
}
