// Package transaction is a transaction manager: it makes changes in several
// databases, or whatever else can prepare, happen everywhere or nowhere.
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
//  1. Commit gives it an ID, and lets one Branch after the other prepare: the resource does
//     the work, makes it durable under that ID, and shows it to nobody.
//  2. If all have, the decision goes into the log of the Manager. When it is synced the
//     transaction has happened, whoever crashes.
//  3. Each resource is told to commit, again and again until it has.
//  4. The log forgets the transaction. It is cut by snapshots, so that it holds
//     little more than the transactions that are under way.
//
// If a branch fails, or ctx ends before 2, the resources that were to prepare are told to
// abort. One that cannot be reached still has what it prepared: the Manager asks every resource
// for such transactions, after its start, after a failure and now and then, and aborts those
// that are not under way and not in its log.
//
// What is prepared holds its keys, and others wait for them. If all branches prepared at the
// same time, two transactions could each wait for what the other holds. So all go through the
// resources in one order, that of their names.
//
// All decisions are those of a commit.Coordinator; this package gives it a log,
// timers, and resources in place of workers.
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
// # Other than XA
//
// A resource of the XA standard is asked to prepare what a transaction has done there
// before, and to forget it if nobody asks. Here the program hands over the work with its
// Branch, so that there is nothing to forget. Commit, Abort and Prepared are XA's
// xa_commit, xa_rollback and xa_recover; ErrHeuristic is its heuristic outcome.
//
// # Reading the package
//
// manager.go is the interface; run.go drives a Coordinator, branch.go speaks to a
// resource for it; resolve.go ends what was left prepared; journal.go is the log,
// store.go its shared alternative, and sweep.go removes old records from that.
package transaction
