// Package transaction is a transaction manager: it commits changes atomically across
// several databases, or any other resources that support two-phase commit.
//
//	m, err := transaction.Open(transaction.Config{
//		Dir:       "transfers",
//		Resources: map[string]transaction.Resource{"east": east, "west": west},
//	})
//	...
//	err = m.Commit(ctx,
//		transaction.Branch{Resource: "east", Prepare: func(ctx context.Context, id string) error { ... }},
//		transaction.Branch{Resource: "west", Prepare: func(ctx context.Context, id string) error { ... }},
//	)
//
// # The life of a transaction
//
//  1. Commit assigns an ID and prepares each Branch in turn: the resource does the work and
//     makes it durable under that ID, but not visible.
//  2. If all have prepared, the Manager logs the decision. Once that is synced, the
//     transaction is committed, regardless of any crash.
//  3. The Manager tells each resource to commit, and retries until it has.
//  4. The transaction is removed from the log. Snapshots truncate the log, so it holds
//     little more than the transactions in progress.
//
// If a branch fails, or ctx is done before step 2, the resources that were asked to prepare are
// told to abort. An unreachable resource keeps its prepared transaction. The Manager therefore
// lists every resource's prepared transactions at startup, after a failure and periodically, and
// aborts those that are neither in progress nor in its log.
//
// A prepared transaction holds its keys, and others wait for them. If branches prepared
// concurrently, two transactions could deadlock, so they prepare in the order of the resources'
// names.
//
// A commit.Coordinator makes all decisions. This package supplies its log and timers, and resources
// in place of workers.
//
// # Managers that replace each other
//
// With Config.Store in place of Config.Dir the decisions are items in a WeensyDB, usually a
// cluster, and no transaction depends on one Manager. Commit creates a record before step 1, and
// step 2 changes it to COMMIT if it is still undecided. Every Manager looks up the transactions
// that its resources have prepared. Once one is overdue, it commits it if the record says so, and
// otherwise changes the record to ABORT and aborts it. Only one of the two changes can succeed,
// so a slow Manager and its successor never disagree.
//
// # Differences from XA
//
// In the XA standard, a resource prepares work that the transaction did earlier, and must discard
// that work if it is never asked to prepare. Here the program supplies the work with its Branch, so
// there is nothing to discard. Commit, Abort and Prepared correspond to xa_commit, xa_rollback and
// xa_recover, and ErrHeuristic to a heuristic outcome.
//
// # Reading the package
//
// manager.go is the API. run.go drives a Coordinator, and branch.go calls a resource on its behalf.
// resolve.go resolves in-doubt transactions. journal.go is the log, store.go its shared
// alternative, and sweep.go removes old records from that.
package transaction
