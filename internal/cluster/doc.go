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
package cluster
