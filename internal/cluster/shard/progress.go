package shard

import "fmt"

// Progress describes the coordinator's work on the balance.
type Progress struct {
	Moving  bool   `json:"moving"`            // the shards are not in balance yet, or one is leaving
	Move    *Move  `json:"move,omitempty"`    // in progress
	Problem string `json:"problem,omitempty"` // why slots cannot move

	// Counted by this Leader.
	Moves        uint64 `json:"moves"`
	FailedMoves  uint64 `json:"failed_moves"`
	MovedBytes   uint64 `json:"moved_bytes"`
	Transactions uint64 `json:"transactions"` // committed across shards
}

// A Move is the transfer of some slots.
type Move struct {
	From  int   `json:"from"`
	To    int   `json:"to"`
	Slots int   `json:"slots"`
	Done  int64 `json:"done"` // bytes
	Total int64 `json:"total"`
}

// Progress may be called from any goroutine.
func (l *Leader) Progress() (p Progress) {
	l.coordinator.report(func(current *Progress) { p = *current })
	return p
}

// report lets f change the Progress. A Move is replaced, not modified.
func (c *coordinator) report(f func(*Progress)) {
	c.progressMu.Lock()
	defer c.progressMu.Unlock()
	f(&c.progress)
}

// setProblem logs a new reason why slots cannot move.
func (c *coordinator) setProblem(format string, args ...any) {
	problem, before := fmt.Sprintf(format, args...), ""
	if c.report(func(p *Progress) { before, p.Problem = p.Problem, problem }); problem != before && problem != "" && !c.stopped {
		c.config.Logger.Info("slots cannot move yet", "reason", problem)
	}
}
