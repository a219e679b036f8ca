// Package cluster runs one node of a replicated WeensyDB.
//
// A Node connects the deterministic core in package replica to its storage, its peers and its
// clients. Its goroutines are:
//
//	the loop          runs the Replica at its deadlines, and for callers that must not block
//	the table worker  runs the Replica's jobs, and owns the Engine
//	the snapshotter   captures and publishes snapshots
//
// Storage, transport and router have goroutines of their own.
//
// Two parts of a Node serve the operations of package admin: the surveyor collects the status of other nodes,
// and the administrator changes members, shards and settings.
//
// # Layer
//
//	replica    the deterministic core: Raft, rounds and membership
//	group      identities, log entries and formats
//	storage    the Raft log and snapshots on disk
//	transport  connections between nodes
//	route      carrying requests to the leader
//	gateway    the Backend of a node's clients, which chooses the shard
//	shard      the catalog, slot moves and transactions across shards
//	admin      the administrative protocol and its client
//	founding   what a node with an empty directory does
//	bandwidth  measuring links
//
// The group may import server, engine and the layers below them.
package cluster
