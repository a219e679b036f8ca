//go:build integration

package crash_test

import (
	"errors"
	"os"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// Broken variants: the harness must catch each.

// liars are clients that lie now and then.
var liars = map[string]liar{
	"an acknowledged write is dropped": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		return linear.Answer{}, op.Verb == linear.Store && op.Mode == linear.ModeSet && op.Token == 0 && c.chance(10), nil
	},
	"half an exchange": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		if op.Verb != linear.Exch || op.Key == op.Other || c.chance(50) {
			return linear.Answer{}, false, nil
		}
		got, err := c.line.ask(linear.Op{Verb: linear.Get, Dialect: linear.Weensy, Group: op.Group, Key: op.Other})
		if err != nil || got.Status != linear.Done {
			return linear.Answer{}, false, err
		}
		_, err = c.line.ask(linear.Op{Verb: linear.Store, Dialect: linear.Weensy, Group: op.Group, Key: op.Key, Value: *got.Value})
		return linear.Answer{}, true, err
	},
	"half a transaction": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		if op.Verb != linear.Transact || len(*op.Parts) < 2 {
			return linear.Answer{}, false, nil
		}
		half := (*op.Parts)[:len(*op.Parts)/2]
		op.Parts = &half
		got, err := c.line.ask(op)
		return linear.Answer{Status: got.Status, Failed: got.Failed}, true, err
	},
	"a miss told as a hit": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		if op.Verb != linear.Get {
			return linear.Answer{}, false, nil
		}
		got, err := c.line.ask(op)
		if last := c.seen[op.Key].value; got.Status == linear.NotFound && last != "" {
			got = linear.Answer{Value: &last}
		}
		return got, true, err
	},
	"a hit told as a miss": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		if op.Verb != linear.Get || !c.chance(20) {
			return linear.Answer{}, false, nil
		}
		_, err := c.line.ask(op)
		return linear.Answer{Status: linear.NotFound}, true, err
	},
	"a refusal that was none": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		if op.Mode != linear.ModeAdd {
			return linear.Answer{}, false, nil
		}
		_, err := c.line.ask(op)
		return linear.Answer{Status: linear.NotStored}, true, err
	},
	"counted twice": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		if op.Verb != linear.Count {
			return linear.Answer{}, false, nil
		}
		got, err := c.line.ask(op)
		if err == nil && got.Status == linear.Done {
			_, err = c.line.ask(op)
		}
		return got, true, err
	},
	"a flush of all but one key": func(c *client, op linear.Op) (linear.Answer, bool, error) {
		if op.Verb != linear.Flush {
			return linear.Answer{}, false, nil
		}
		for group, kind := range groups {
			for key := range kind.keys {
				remove := linear.Op{Verb: linear.Remove, Group: group, Key: key}
				if group+key == 0 {
					remove = linear.Op{Verb: linear.Store, Key: key, Value: "spared;"}
				}
				if _, err := c.line.ask(remove); err != nil {
					return linear.Answer{}, false, err
				}
			}
		}
		return linear.Answer{}, true, nil
	},
}

// TestCatchesLies: without a crash.
func TestCatchesLies(t *testing.T) {
	testutil.SoakOnly(t)
	for name, lie := range liars {
		t.Run(name, func(t *testing.T) {
			tr := &trial{orders: orders{Dir: newDir(t), Durability: weensydb.DurabilityNone}, rng: newRand(t), lie: lie}
			err := tr.talk(t, 3000)
			wantViolation(t, err)
		})
	}
	t.Run("the truth", func(t *testing.T) {
		tr := &trial{orders: orders{Dir: newDir(t), Durability: weensydb.DurabilityNone}, rng: newRand(t)}
		if err := tr.talk(t, 3000); err != nil {
			t.Error(err)
		}
	})
}

// wantViolation wants the checker to have decided, and against the history.
func wantViolation(t *testing.T, err error) {
	t.Helper()
	var found *linear.Violation
	if !errors.As(err, &found) || found.Undecided() {
		t.Errorf("want a violation, got %v", err)
	}
}

// talk records a history without a crash and checks it.
func (tr *trial) talk(t *testing.T, replies int64) error {
	tr.begin(make([]linear.Group, len(groups)))
	c, err := start(tr.orders)
	if err != nil {
		return err
	}
	defer c.Kill()
	tr.child = c
	l, err := startLoad(tr.history, c.addresses, tr.rng, replies, tr.lie)
	if err != nil {
		return err
	}
	var errs []error
	left := loadClients
	select {
	case <-l.reached:
	case err := <-l.done:
		errs, left = append(errs, err), left-1
	}
	l.stopped.Store(true)
	for range left {
		errs = append(errs, <-l.done)
	}
	if _, err := tr.read(); err != nil {
		return err
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	defer func() { t.Logf("%d requests, %v checking", tr.longest, tr.checking) }()
	return tr.check()
}

// caughtWithin is the number of kills within which a broken server must be caught.
const caughtWithin = 10

// TestCatchesLoss: a server that replies before it has written loses writes.
func TestCatchesLoss(t *testing.T) {
	tr := &trial{orders: orders{Dir: newDir(t), Durability: weensydb.DurabilityNone}, rng: newRand(t)}
	tr.end = tr.kill
	wantViolation(t, tr.run(t, caughtWithin))
}

// TestCatchesRollback: a directory that is replaced by an older copy of itself
// is refused, or what is missing is found.
func TestCatchesRollback(t *testing.T) {
	t.Parallel()
	dir := newDir(t)
	tr := &trial{orders: orders{Dir: dir, Durability: weensydb.DurabilityAlways}, rng: newRand(t)}
	tr.end = tr.kill
	tr.between = func(kills int) error {
		switch kills {
		case 1:
			return os.CopyFS(dir+".old", os.DirFS(dir))
		case 3:
			if err := os.RemoveAll(dir); err != nil {
				return err
			}
			return os.Rename(dir+".old", dir)
		}
		return nil
	}
	err := tr.run(t, 5)
	var found *linear.Violation
	if !errors.Is(err, errNumber) && !errors.Is(err, errNoStart) && !errors.As(err, &found) {
		t.Errorf("nobody noticed: %v", err)
	}
}
