package client

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"

	"weensydb/wire"
)

// reserve executes r, a wire.Take or a wire.Claim, with a request ID. If a reply is lost, the retry gets the same
// lease, so no attempt is used up. If the call fails first, the next one on that mailbox continues with its ID.
func (t network) reserve(ctx, patience context.Context, r *wire.Coordination) (Answer, error) {
	request := *r
	request.Op = wire.Reserve
	request.ID, request.Retry = t.unanswered.take(r.Names[0])
	tried := request.Retry
	for {
		a, err := t.coordinate(ctx, patience, &request)
		replyLost := errors.Is(err, ErrUnknownOutcome) && !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
		switch {
		case err == nil:
			return a, nil
		case request.Retry && errors.Is(err, ErrLost): // this ID has no lease, and cannot get one any more
			request.ID, request.Retry, tried = rand.Text(), false, false
		case !request.Retry && replyLost:
			request.Retry, tried = true, true
		case errors.Is(err, ErrBusy):
			return a, err
		case isOldServer(err):
			return a, unknownIf(tried, err)
		default:
			t.unanswered.put(r.Names[0], request.ID)
			return a, unknownIf(tried, err)
		}
	}
}

// unansweredTakes has the IDs of takes that have or may yet get a lease, although their calls have failed. The zero
// value is ready for use.
type unansweredTakes struct {
	mu    sync.Mutex
	takes []unansweredTake // oldest first
}

type unansweredTake struct{ mailbox, id string }

// maxUnanswered limits them, because a mailbox may never be used again.
const maxUnanswered = 1024

func (u *unansweredTakes) put(mailbox, id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.takes) == maxUnanswered {
		u.takes = slices.Delete(u.takes, 0, 1)
	}
	u.takes = append(u.takes, unansweredTake{mailbox, id})
}

// take removes and returns an ID of the mailbox, or else returns a new one.
func (u *unansweredTakes) take(mailbox string) (id string, used bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	i := slices.IndexFunc(u.takes, func(t unansweredTake) bool { return t.mailbox == mailbox })
	if i < 0 {
		return rand.Text(), false
	}
	id = u.takes[i].id
	u.takes = slices.Delete(u.takes, i, i+1)
	return id, true
}
