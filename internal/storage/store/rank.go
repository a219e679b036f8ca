package store

import "weensydb/internal/base/lockcheck"

// The order of locks: a goroutine takes them in ascending rank, each once. It is
// the order that docs/dev/architecture.md gives. Before them comes the database's own lock,
// and behind them the log's, which has no rank.
const (
	rankSnapshot = lockcheck.Outermost + 1
	rankApply    = rankSnapshot + 1
	rankSessions = rankApply + 1
	rankQuotas   = rankSessions + 1
	rankFill     = rankQuotas + 1
	rankStripe   = rankFill + 1 // and the stripe's index
	rankLocks    = rankStripe + stripeCount
	rankAppend   = rankLocks + 1
	rankOrder    = rankAppend + 1
	rankArena    = rankOrder + 1 // and the next one
)
