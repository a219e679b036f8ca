// Package peer provides distributed locks and leader election without a server. Each program is a
// peer, and knows the addresses of all the others:
//
//	p, err := peer.Join(peer.Config{ID: "2", Peers: addresses, Dir: "peer-2"})
//	...
//	defer p.Close()
//	grant, err := p.Mutex("report").Lock(ctx)
//	...
//	defer grant.Unlock(ctx)
//
// The default algorithm is that of Ricart and Agrawala (1981). A peer that wants the lock asks all
// others, and each replies unless it holds the lock or requested it earlier. That costs 2(N-1)
// messages and needs no coordinator. In the published algorithm one failed peer blocks all others,
// so this package extends it: a majority continues without unresponsive peers. Package internal/protocols/mutex
// has both versions as pure state machines, and package internal/protocols/node runs them over sockets.
//
// Config.Algorithm selects a coordinator or a token ring instead, or the bully algorithm for
// Peer.Elect. These elect a leader with package internal/protocols/election. They are equally safe, but a broken
// link between two live peers can block them.
//
// If you can run a server, prefer package client. Its locks need no majority, survive a restart of
// every process, and can fence transactions against a stale holder.
//
// The guarantees are:
//
//	P1  at most one Grant of a lock is held at a time, among all peers; Lost notifies its
//	    holder before another peer can acquire it, unless the holder's process is paused
//	P2  fencing tokens increase with every Grant of a lock
//	P3  while the running peers are a connected majority, every waiter gets the lock; if single
//	    links are broken, they look for a fully connected majority, and the others wait
//
// P1 cannot hold for a paused process, so the protected resource should reject fencing tokens below
// the highest that it has seen. With Config.Classic, P2 and P3 hold only if no peer fails or leaves
// before all have finished, and P1 only if such a peer is not restarted meanwhile, because it
// forgets which requests it has answered.
package peer
