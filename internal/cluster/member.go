package cluster

// describeMember implements server.Config.Member.
func (n *Node) describeMember() (id uint64, nodes int) {
	nodes = len(n.view.members().Members)
	if catalog := n.gateway.Catalog(); catalog != nil {
		for _, s := range catalog.Shards {
			if s.ID != n.identity.Shard {
				nodes += len(s.Addresses)
			}
		}
	}
	return n.identity.Node, nodes
}
