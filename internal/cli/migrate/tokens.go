package migrate

import (
	"fmt"
	"strconv"

	"weensydb/internal/cli/remote"
	"weensydb/internal/wire"
)

// A server's CAS tokens are its log positions. An imported token that it reached later would be
// issued twice, and an update could be lost. So an item keeps its token only if the target has not
// issued it yet, and can be advanced past it. Any other item gets a new one.
const (
	maxAdvance  = 1 << 22 // positions; each takes about 14 bytes of log
	neverIssued = 1 << 49 // no server counts that far
)

// tokens decides which CAS tokens an import keeps.
type tokens struct {
	start, limit uint64 // of the target's positions; both are 0 if it cannot be advanced
	reached      uint64
}

func newTokens(c *remote.Client) (t tokens) {
	if !c.IsWeensyDB() || t.ask(c, 0) != nil {
		return tokens{}
	}
	t.start = t.reached
	// A new database has issued no token, and reports its first position only when it is advanced.
	if t.start == 0 && t.ask(c, 1) != nil {
		return tokens{}
	}
	t.limit = t.reached + maxAdvance
	return t
}

// keep returns the token that an item is stored with, or 0 for a new one.
func (t *tokens) keep(token uint64) uint64 {
	if t.start < token && token <= t.limit || token >= neverIssued {
		return token
	}
	return 0
}

// advance moves the target past the tokens of a batch.
func (t *tokens) advance(c *remote.Client, batch []queuedItem) error {
	var goal uint64
	for _, it := range batch {
		if it.token < neverIssued {
			goal = max(goal, it.token)
		}
	}
	for t.reached < goal {
		if err := t.ask(c, goal); err != nil {
			return err
		}
	}
	return nil
}

func (t *tokens) ask(c *remote.Client, position uint64) error {
	request := append(strconv.AppendUint([]byte("advance "), position, 10), "\r\n"...)
	return retry(c, func() error {
		r, err := c.RoundTrip(request)
		switch {
		case err != nil:
			return err
		case r.Kind != wire.ReplyPosition:
			return remote.ReplyError(r.Line)
		case r.ID < position && r.ID <= t.reached:
			return fmt.Errorf("%s does not advance beyond position %d", c.Addr, r.ID)
		}
		t.reached = r.ID
		return nil
	})
}
