// Package protocols is the group of distributed algorithms that run without a server.
//
//	commit     two-phase commit
//	mutex      mutual exclusion
//	election   leader election
//	byzantine  Byzantine agreement
//	clock      logical clocks
//	node       runs any of them over sockets, with a log and timers
//	viewer     the web page that shows a recorded run
//
// An algorithm is a pure state machine with the interface of package machine, so the same code runs in the
// simulator and over sockets. Programs use them through packages peer and commit/transaction. Raft and the
// transactions of shards are in internal/cluster, and the algorithms that are only simulated in internal/lab/models.
//
// The group may import storage, wire and base. This package itself only embeds the files that the course shows.
package protocols
