package simulated

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil/linear"
)

// A goUser is a program with the Go client. It has the address of one machine, or those of all.
type goUser struct {
	load   *load
	rng    *rand.Rand
	config client.Config
	db     *client.Client // nil until Open has succeeded

	unansweredTake time.Duration // when it began, or 0; the next one may get its lease
}

func newGoUser(l *load, m *machine, rng *rand.Rand) *goUser {
	addrs := []string{pick(rng, m.Config.Memcache[0], m.Config.Weensy[0])}
	if rng.IntN(2) == 0 {
		for _, other := range m.world.machines {
			if other != m {
				addrs = append(addrs, other.Config.Memcache[0])
			}
		}
	}
	config := client.Config{Addr: strings.Join(addrs, ","), Conns: 1, Timeout: patience, ExactlyOnce: rng.IntN(2) == 0}
	return &goUser{load: l, rng: rng, config: config}
}

func (u *goUser) close() {
	if u.db != nil {
		u.db.Close()
	}
}

// restart drops all connections.
func (u *goUser) restart() {
	u.close()
	u.db = nil
}

func (u *goUser) open() (err error) {
	if u.db == nil {
		u.db, err = client.Open(u.config)
	}
	return failed(refused, err)
}

// call runs one operation of the client, and interprets its error.
func (u *goUser) call(operation func(context.Context) error) error {
	if err := u.open(); err != nil {
		return err
	}
	ctx, cancel := u.load.context()
	defer cancel()
	return judgeClient(operation(ctx))
}

func judgeClient(err error) error {
	if errors.Is(err, client.ErrUnknownOutcome) {
		return failed(unknown, err)
	}
	for _, impossible := range []error{client.ErrNoMemory, client.ErrTooLarge, client.ErrKey, client.ErrNotNumber, client.ErrFull, client.ErrDenied} {
		if errors.Is(err, impossible) {
			return err
		}
	}
	if err != nil && strings.Contains(err.Error(), "CLIENT_ERROR") {
		return err
	}
	return failed(refused, err)
}

// confirm is call for an operation that needs a current lease.
func (u *goUser) confirm(operation func(context.Context) error) (current bool, err error) {
	err = u.call(func(ctx context.Context) error {
		err := operation(ctx)
		current = err == nil
		if errors.Is(err, client.ErrLost) && !errors.Is(err, client.ErrUnknownOutcome) {
			return nil
		}
		return err
	})
	return current, err
}

func (u *goUser) execute(op linear.Op) (got linear.Answer, err error) {
	if op.Verb == linear.Transact && u.rng.IntN(4) == 0 {
		return u.inTwoPhases(*op.Parts)
	}
	began := time.Now()
	err = u.call(func(ctx context.Context) (err error) {
		got, err = u.perform(ctx, op)
		return err
	})
	gaveUpEarly := outcomeOf(err) == unknown && time.Since(began) < patience/2 && u.load.life.Err() == nil
	excused := errors.Is(err, client.ErrNoDisk) || u.load.recovered.Load() // a retry was rejected
	if u.config.ExactlyOnce && gaveUpEarly && !excused {
		return got, fmt.Errorf("despite ExactlyOnce: %v", err)
	}
	return got, err
}

func (u *goUser) perform(ctx context.Context, op linear.Op) (got linear.Answer, err error) {
	switch key, value := op.KeyName(), []byte(op.Value); {
	case op.Verb == linear.Transact:
		err = u.db.Update(ctx, keysOf(*op.Parts), func(tx *client.Tx) error { return decide(tx, *op.Parts, &got) })
		if errors.Is(err, errPartFailed) {
			err = nil
		}
		return got, err
	case op.Verb == linear.Get:
		var item client.Item
		item, err = u.db.Get(ctx, key)
		got = found(item.Value, item.CAS)
	case op.Verb == linear.Count:
		var sum uint64
		sum, err = u.db.Increment(ctx, key, op.Delta)
		got.Value = new(fmt.Sprint(sum))
	case op.Verb == linear.Remove:
		err = u.db.Delete(ctx, key)
	case op.Mode == linear.ModeAdd:
		err = u.db.Add(ctx, key, value)
	case op.Token != 0:
		err = u.db.CompareAndSwap(ctx, client.Item{Key: key, Value: value, CAS: op.Token})
	default:
		err = u.db.Set(ctx, key, value)
	}
	switch {
	case errors.Is(err, client.ErrNotFound):
		return linear.Answer{Status: linear.NotFound}, nil
	case errors.Is(err, client.ErrNotStored):
		return linear.Answer{Status: linear.NotStored}, nil
	case errors.Is(err, client.ErrExists):
		return linear.Answer{Status: linear.Exists}, nil
	}
	return got, err
}

func found(value []byte, token uint64) linear.Answer {
	return linear.Answer{Value: new(string(value)), Token: token}
}

func keysOf(parts []linear.Op) (keys []string) {
	for _, part := range parts {
		keys = append(keys, part.KeyName())
	}
	return keys
}

var errPartFailed = errors.New("a request of the transaction has failed")

// decide evaluates a transaction as a server would.
func decide(tx *client.Tx, parts []linear.Op, got *linear.Answer) error {
	answers := make([]linear.Answer, len(parts))
	*got = linear.Answer{Parts: &answers}
	for i, part := range parts {
		item, err := tx.Get(part.KeyName())
		exists := err == nil
		switch {
		case part.Verb == linear.Get && exists:
			answers[i] = found(item.Value, 0)
			continue
		case part.Verb == linear.Get:
			answers[i].Status = linear.NotFound
			continue
		case part.Verb == linear.Count && !exists:
			*got = linear.Answer{Failed: i + 1, Status: linear.NotFound}
			return errPartFailed
		case part.Mode == linear.ModeAdd && exists:
			*got = linear.Answer{Failed: i + 1, Status: linear.NotStored}
			return errPartFailed
		case part.Verb == linear.Count:
			n, _ := strconv.ParseInt(string(item.Value), 10, 64) // all values are numbers
			part.Value = fmt.Sprint(n + signedDelta(part))
			answers[i].Value = &part.Value
		}
		if err := tx.Set(part.KeyName(), []byte(part.Value)); err != nil {
			return err
		}
	}
	return nil
}

func signedDelta(op linear.Op) int64 {
	if op.Down {
		return -int64(op.Delta)
	}
	return int64(op.Delta)
}

// inTwoPhases prepares a transaction, and commits it if that has succeeded.
func (u *goUser) inTwoPhases(parts []linear.Op) (got linear.Answer, err error) {
	if err := u.open(); err != nil {
		return got, err
	}
	name := u.load.unique("prepared")
	err = u.call(func(ctx context.Context) error {
		return u.db.Prepare(ctx, name, keysOf(parts), func(tx *client.Tx) error { return decide(tx, parts, &got) })
	})
	time.Sleep(upTo(u.rng, 50*time.Millisecond))
	if err == nil {
		return got, u.load.resolve("commit "+name, "COMMITTED", u.rng)
	}
	if err := u.load.resolve("abort "+name, "OK", u.rng); err != nil {
		return got, err
	}
	if got.Failed != 0 {
		return got, nil
	}
	if outcomeOf(err) == invalid {
		return got, err
	}
	return got, failed(refused, err)
}

// resolve repeats the end of a prepared transaction through random machines, until one confirms it.
// After the last fault, the first attempt must succeed.
func (l *load) resolve(request, want string, rng *rand.Rand) error {
	for ; l.life.Err() == nil; time.Sleep(200 * time.Millisecond) {
		strict := l.strict.Load()
		u := &textUser{load: l, addr: pick(rng, *l.addrs.Load()...)}
		lines, err := u.ask(request+"\r\n", "")
		u.close()
		switch {
		case err == nil && !strings.HasPrefix(lines[0], want):
			return fmt.Errorf("%q is answered with %q", request, lines[0])
		case err == nil, strict, outcomeOf(err) == invalid:
			return err
		}
	}
	return failed(unknown, l.life.Err())
}

func (u *goUser) lock(lease time.Duration) (*grant, error) {
	var g *client.Grant
	err := u.call(func(ctx context.Context) (err error) {
		mutex := u.db.Mutex(lockName)
		mutex.TTL = max(lease, longLease) // it renews a short one too often
		g, err = mutex.Lock(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	write := func(ctx context.Context) error {
		return u.db.Update(ctx, []string{fencedKey}, func(tx *client.Tx) error {
			tx.Fenced(g)
			return tx.Set(fencedKey, fmt.Append(nil, g.Fence()))
		})
	}
	return &grant{
		fence:  g.Fence(),
		write:  func() (bool, error) { return u.confirm(write) },
		unlock: func() (bool, error) { return u.confirmRepeated(g.Unlock) },
	}, nil
}

// confirmRepeated is confirm for an operation that the client repeats by itself. Its first attempt may
// have ended the lease, so only success is certain.
func (u *goUser) confirmRepeated(operation func(context.Context) error) (bool, error) {
	err := u.call(operation)
	if outcomeOf(err) == refused {
		err = failed(unknown, err)
	}
	return true, err
}

func (u *goUser) send(body string) error {
	return u.call(func(ctx context.Context) error { return u.db.Mailbox(mailboxName).Send(ctx, []byte(body)) })
}

func (u *goUser) take() (taken *message, err error) {
	err = u.call(func(ctx context.Context) error {
		box := u.db.Mailbox(mailboxName)
		box.Lease = messageLease
		m, err := box.TryTake(ctx)
		if errors.Is(err, client.ErrEmpty) {
			return nil
		}
		if err != nil {
			return err
		}
		ack := func(ctx context.Context) error { // with a write, which may be on another shard
			return u.db.Update(ctx, []string{"last-task"}, func(tx *client.Tx) error {
				tx.Ack(m)
				return tx.Set("last-task", m.Body)
			})
		}
		lease := func(d time.Duration) (bool, error) {
			if d == 0 {
				return u.confirm(m.Release)
			}
			return u.confirm(func(ctx context.Context) error { return m.Extend(ctx, d) })
		}
		taken = &message{string(m.Body), func() (bool, error) { return u.confirm(ack) }, lease}
		return nil
	})
	return taken, err
}

func (u *goUser) deletePrefix(prefix string) error {
	return u.call(func(ctx context.Context) error {
		_, err := u.db.DeletePrefix(ctx, prefix)
		return err
	})
}

func (u *goUser) list() (items contents, position uint64, err error) {
	items = contents{}
	err = u.call(func(ctx context.Context) (err error) {
		position, err = u.db.Position(ctx)
		if err != nil {
			return err
		}
		previous := ""
		for item, err := range u.db.All(ctx, watched) {
			if err != nil {
				return err
			}
			if item.Key <= previous {
				u.load.world.t.Errorf("a listing has %s after %s", item.Key, previous)
			}
			previous = item.Key
			items[item.Key] = version{string(item.Value), item.CAS}
		}
		return nil
	})
	return items, position, err
}

// watch follows a successful list, which has opened the client.
func (u *goUser) watch(ctx context.Context, after uint64) iter.Seq2[client.Event, error] {
	return func(yield func(client.Event, error) bool) {
		started := false
		for event, err := range u.db.Watch(ctx, watched, client.After(after)) {
			mayEnd := !started || ctx.Err() != nil // once it has started, it resumes by itself
			if mayEnd && !errors.Is(err, client.ErrCompacted) {
				err = judgeClient(err)
			}
			started = true
			if !yield(event, err) {
				return
			}
		}
	}
}
