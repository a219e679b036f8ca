package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// maxUnsettledMoves is how many consecutive moves to the dead letters may lose their lease or their reply.
const maxUnsettledMoves = 3

// takeWithinLimit is take with MaxAttempts. The count is checked before the caller runs a job, so that a job
// that crashes its workers is caught too.
func (b *Mailbox) takeWithinLimit(ctx context.Context, op string, wait int64) (*Message, error) {
	dead := cmp.Or(b.DeadLetter, b.name[0]+":dead")
	if err := b.checkDeadLetter(dead); err != nil {
		return nil, &OpError{op, b.name[0], err}
	}
	for unsettled := 0; ; {
		m, err := b.lease(ctx, op, wire.Claim, wait)
		if err != nil || m.Attempts <= b.MaxAttempts {
			return m, err
		}
		err = m.moveTo(ctx, dead)
		if err == nil {
			unsettled = 0
			continue
		}
		// If the release fails too, the lease delays the message as long.
		m.ReleaseAfter(ctx, max(duration(m.ttl), time.Second))
		unsettled++
		transient := errors.Is(err, ErrLost) || errors.Is(err, ErrUnknownOutcome)
		if !transient || unsettled == maxUnsettledMoves {
			err = fmt.Errorf("cannot move message %d to the dead letters in %q: %w", m.number, dead, err)
			return nil, &OpError{op, b.name[0], err}
		}
	}
}

func (b *Mailbox) checkDeadLetter(dead string) error {
	if b.MaxAttempts < 0 {
		return fmt.Errorf("MaxAttempts %d is negative", b.MaxAttempts)
	}
	if err := checkNames(b.name); err != nil {
		return err
	}
	if err := checkNames([]string{dead}); err != nil {
		return fmt.Errorf("DeadLetter: %w", err)
	}
	if dead == b.name[0] {
		return fmt.Errorf("DeadLetter: %w: it must be another mailbox", ErrKey)
	}
	return nil
}

// moveTo acknowledges m and sends its body to another mailbox, atomically.
func (m *Message) moveTo(ctx context.Context, mailbox string) error {
	longer, cancel := prolong(ctx, farewell)
	defer cancel()
	return m.box.db.Commit(longer, "", []lowlevel.Step{m.ackStep(), {Kind: lowlevel.Enqueue, Key: mailbox, Value: m.Body}})
}
