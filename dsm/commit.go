package dsm

import (
	"bytes"
	"context"
	crypto "crypto/rand"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"weensydb/client"
	"weensydb/internal/base/chans"
	"weensydb/internal/clients/lowlevel"
)

const (
	maxCommands = 1024 // of a transaction at the server

	firstBackoff, maxBackoff = time.Millisecond, 50 * time.Millisecond

	maxResends = 8 // of a transaction whose reply was lost
)

func checkUpdateSize(pages int) error {
	if pages > MaxUpdatePages {
		return fmt.Errorf("%w: it changes %d pages of %d bytes, and the limit is %d", ErrTooLarge, pages, PageSize, MaxUpdatePages)
	}
	return nil
}

// transact runs attempt, which returns the pages that it has read and the new contents of some,
// until it meets no conflict.
func (r *Region) transact(ctx context.Context, attempt func() (snapshot, map[int][]byte, error)) error {
	synced := false // the cache has been current since the call began
	for backoff := firstBackoff; ; {
		read, writes, err := attempt()
		if err != nil {
			return err
		}
		if len(writes) == 0 || len(writes) > MaxUpdatePages {
			// Nothing is sent, but the outcome must not follow from an outdated copy.
			if !synced {
				if err := r.cache.sync(ctx); err != nil {
					return err
				}
				if _, synced = r.cache.current(read); !synced {
					synced = true
					continue
				}
			}
			return checkUpdateSize(len(writes))
		}
		if committed, err := r.commit(ctx, read, writes); committed || err != nil {
			return err
		}
		if !chans.Sleep(ctx, rand.N(backoff)) {
			return fmt.Errorf("%w: %w", client.ErrAborted, ctx.Err())
		}
		backoff = min(2*backoff, maxBackoff)
	}
}

// current reports whether no page of s has changed in the cache, and returns the cache's stamp.
func (c *cache) current(s snapshot) (stamp, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for n, p := range s.pages {
		if c.pages[n] != p {
			return c.stamp, false
		}
	}
	return c.stamp, c.epoch == s.epoch
}

// commit sends an update to the home, and waits until the cache has it. It reports false after a conflict.
func (r *Region) commit(ctx context.Context, read snapshot, writes map[int][]byte) (bool, error) {
	c := r.cache
	at, ok := c.current(read)
	if !ok {
		return false, nil
	}
	id := crypto.Text()
	arrived := c.expect(id)
	defer c.forget(id)
	steps, wholeRegion := r.steps(id, at, read.pages, writes)
	if wholeRegion && c.isImported(at) { // the home may issue that token again, so replace it first
		if _, err := commitSteps(ctx, r.home, steps[:2]); err != nil && !isConflict(err) {
			return false, err
		}
		return false, c.sync(ctx)
	}
	earlier, err := commitSteps(ctx, r.home, steps)
	if err == nil {
		return true, unknownOutcome(c.awaitUpdate(ctx, id, at.epoch))
	} else if !isConflict(err) {
		return false, err
	}

	// The conflict may be with an earlier transmission of this update. The broadcasts tell.
	err = c.sync(ctx)
	now, unchanged := c.current(read)
	switch {
	case arrived():
		return true, nil
	case earlier && err != nil:
		return false, unknownOutcome(err)
	case earlier && now.epoch != at.epoch:
		return false, unknownOutcome(client.ErrCompacted)
	case err == nil && unchanged && now.headerToken == at.headerToken && (!wholeRegion || now.version == at.version):
		err = c.discard(ctx, at.epoch) // no broadcast explains the conflict, so a copy is wrong
	}
	return false, err
}

// steps returns a transaction that succeeds only if no page that was read has changed. If there are
// too many for a condition each, it requires that the whole region is still at the given version.
func (r *Region) steps(id string, at stamp, read map[int]*page, writes map[int][]byte) (steps []lowlevel.Step, wholeRegion bool) {
	commands := 2
	for n, p := range read {
		if commands++; writes[n] == nil && p.token == 0 {
			commands++ // for a missing key
		}
	}
	wholeRegion = commands > maxCommands
	steps = []lowlevel.Step{
		{Kind: lowlevel.Expect, Key: r.headerKey(), Guarded: true, Seen: at.headerToken},
		{Kind: lowlevel.Put, Key: r.versionKey(), Value: []byte(id)},
	}
	if wholeRegion {
		steps[1].Guarded, steps[1].Seen = true, at.version
	}
	for _, n := range slices.Sorted(maps.Keys(read)) {
		step := lowlevel.Step{Kind: lowlevel.Expect, Key: r.pageKey(n), Guarded: true, Seen: read[n].token}
		if data := writes[n]; data != nil {
			step.Kind, step.Value = lowlevel.Put, bytes.Clone(data) // a canceled call may outlive the window
			step.Token = rand.Uint64() | 1                          // the home's next token may equal an imported one
		} else if wholeRegion {
			continue
		}
		steps = append(steps, step)
	}
	return steps, wholeRegion
}

// expect registers an update of this Region. arrived reports whether its broadcast has been applied.
func (c *cache) expect(id string) (arrived func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ours[id] = false
	return func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.ours[id]
	}
}

func (c *cache) forget(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.ours, id)
}

// awaitUpdate waits until the cache includes a committed update.
func (c *cache) awaitUpdate(ctx context.Context, id string, epoch uint64) error {
	arrived := false
	err := c.await(ctx, func() bool {
		arrived = c.ours[id]
		return arrived || c.epoch != epoch
	})
	if err != nil || arrived {
		return err
	}
	return c.sync(ctx)
}

// commitSteps commits a transaction that makes one of its own conditions false, so it can be sent
// again when its reply is lost. earlier reports that an earlier transmission may have succeeded.
func commitSteps(ctx context.Context, home client.Coordinator, steps []lowlevel.Step) (earlier bool, err error) {
	for resends := 0; ; resends++ {
		err = home.Commit(ctx, "", steps)
		if !errors.Is(err, client.ErrUnknownOutcome) || resends == maxResends || ctx.Err() != nil {
			break
		}
		earlier = true
		chans.Sleep(ctx, firstBackoff<<resends)
	}
	if earlier && !isConflict(err) {
		err = unknownOutcome(err)
	}
	return earlier, err
}

func isConflict(err error) bool {
	return errors.Is(err, client.ErrAborted) && !errors.Is(err, client.ErrUnknownOutcome)
}

// unknownOutcome marks err, unless it is nil, as that of a change which may have taken effect.
func unknownOutcome(err error) error {
	if err == nil || errors.Is(err, client.ErrUnknownOutcome) {
		return err
	}
	return fmt.Errorf("%w: %w", client.ErrUnknownOutcome, err)
}
