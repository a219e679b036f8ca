// Package raftsim runs the production replica, with real Tables, in the deterministic world of
// package sim. Tests search it for failures, and the laboratory shows it.
//
// Each node is a machine.Machine that stands in for the rest of a cluster node: it is the
// replica's Host, and its disk is in memory. Syncs, jobs and snapshots take simulated time, so a
// leader sends before it has synced, and a crash loses unsynced writes. Clients send requests to
// every node that believes it leads, also behind a partition. Under Stress, every node also has
// clients whose pipelines go through the production code of package route, over simulated TCP. The
// lessons run without Stress, and so without package route.
//
// # Checking histories
//
// The committed log tells which writes have happened, including those whose outcome no client
// learned. Ordering requests by term, and within a term by execution, gives a candidate
// linearization. A run passes if that order respects real time and a sequential model, which shares
// no code with package store, gives the same results.
//
// # Running it
//
//	go test ./internal/lab/raftsim -run 'TestSearch$' -seeds 100000 -seed 1 -args -trace FILE
//
// A seed takes about 15 ms. A failure is reduced to the faults that it needs, and FILE gets its trace.
//
// # Reading the package
//
// scenario.go sets up a run and judges it. node.go, network.go, host.go and disk.go surround the
// replica. client.go and operator.go produce requests and administrative events, and channel.go and
// routed.go the routed ones, and lease.go adds lease reads. history.go and model.go check the results.
package raftsim
