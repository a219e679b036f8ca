// Package engine executes requests: it joins a store.Table to a log, a clock and a
// memory budget. Front ends reach it as a backend.Backend.
//
// An Engine knows its log only as the Log interface, and owns neither the log nor its
// recovery. Its owner does the following:
//
//  1. New creates the Engine.
//  2. Recover, with LoadTable and Table.Replay, restores the stored state.
//  3. Start begins expiry, leases and watches. Requests may follow. Capture copies the
//     state for a snapshot at any time.
//  4. Stop ends the background work and the watches, and Free releases the memory.
//
// Steps 3 and 4 can repeat, with exactly one Stop for each Start. Stop does not end waiting
// requests, and a barrier does not identify its term: before the next Start, the owner must
// abort the sessions and calls of the previous one.
//
// Local is that owner for a single node. It adds the write-ahead log of package wal,
// decides when to take snapshots, and sends backups. Package cluster is the owner for a replica,
// which calls Follow between its terms.
//
// # Layer
//
// Package cachefile saves a cache across a restart, and keyqueue orders the requests for a held key. The group may
// import backend and the layers below it, but no front end and nothing of a cluster.
package engine
