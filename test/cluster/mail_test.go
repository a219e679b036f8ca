//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// tasks is the workload of messages that take effect exactly once. A task appends a byte to the
// item that it names, in the transaction that acknowledges it.
type tasks struct {
	db   *client.Client
	sent []outcome // only for the sender
}

func taskName(i int) string { return fmt.Sprint("task", i) }

func (w *tasks) send(*rand.Rand) (bool, error) {
	ctx, cancel := impatient()
	defer cancel()
	o := outcomeOf(w.db.Mailbox("tasks").Send(ctx, []byte(taskName(len(w.sent)))))
	w.sent = append(w.sent, o)
	return o == answered, nil
}

func (w *tasks) work(*rand.Rand) (bool, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience()/4)
	defer cancel()
	box := w.db.Mailbox("tasks")
	box.Lease = patience() / 2
	m, err := box.Take(ctx)
	if err != nil {
		return false, nil
	}
	ctx, cancel = impatient()
	defer cancel()
	key := string(m.Body)
	err = w.db.Update(ctx, []string{key}, func(tx *client.Tx) error {
		tx.Ack(m)
		item, _ := tx.Get(key) // it should be missing
		return tx.Set(key, append(item.Value, 'x'))
	})
	return err == nil, nil
}

// verify finishes the remaining tasks and counts their effects. The workers must have stopped.
func (w *tasks) verify() (err error) {
	var keys []string
	for i := range w.sent {
		keys = append(keys, taskName(i))
	}
	testutil.Poll(func() bool {
		for worked := true; worked; {
			worked, _ = w.work(nil)
		}
		var done map[string]client.Item
		if done, err = w.db.GetMulti(context.Background(), keys...); err == nil {
			err = checkTasks(w.sent, done)
		}
		return err == nil
	})
	return err
}

func checkTasks(sent []outcome, done map[string]client.Item) error {
	for i, o := range sent {
		if n := len(done[taskName(i)].Value); n > 1 || n == 0 && o == answered || n == 1 && o == refused {
			return fmt.Errorf("%s, whose send was %v, took effect %d times", taskName(i), o, n)
		}
	}
	return nil
}

// letters is the workload of messages that arrive in order and at most once. Each lost reply to
// recv excuses one missing letter. There is one sender and one receiver.
type letters struct {
	sent           int
	last, received int
	excused        int
}

func (w *letters) send(s *session) step {
	return func(*rand.Rand) (bool, error) {
		w.sent++
		_, _, _, err := insist(s, fmt.Sprintf("send letters 8 id%d\r\n%08[1]d\r\n", w.sent), "SENT #")
		return true, err
	}
}

func (w *letters) receive(s *session) step {
	return func(*rand.Rand) (bool, error) {
		lines, o, err := s.ask("recv letters 100\r\n", "EMPTY", "0")
		if o == unknown {
			w.excused++
		} else if o == answered && strings.HasPrefix(lines[0], "MESSAGE ") {
			return true, w.note(lines[1])
		}
		return false, err
	}
}

func (w *letters) note(body string) error {
	n, err := strconv.Atoi(body)
	if err != nil || n <= w.last {
		return fmt.Errorf("letter %q arrives after letter %d", body, w.last)
	}
	if w.last, w.received = n, w.received+1; w.last-w.received > w.excused {
		return fmt.Errorf("%d of the first %d letters are missing, but only %d replies were lost", w.last-w.received, w.last, w.excused)
	}
	return nil
}

// verify receives the remaining letters. The workers must have stopped.
func (w *letters) verify(s *session) (err error) {
	for deadline := time.Now().Add(testutil.Timeout); err == nil && w.last < w.sent; {
		var served bool
		if served, err = w.receive(s)(nil); !served && err == nil { // the last one may be lost
			_, err = w.send(s)(nil)
		}
		if time.Now().After(deadline) {
			err = errors.New("letters do not arrive")
		}
	}
	return err
}

func TestMailChecksCatch(t *testing.T) {
	for effects, legal := range map[string][3]bool{"": {refused: true, unknown: true}, "x": {answered: true, unknown: true}, "xx": {}} {
		for o, legal := range legal {
			err := checkTasks([]outcome{outcome(o)}, map[string]client.Item{taskName(0): {Value: []byte(effects)}})
			if (err == nil) != legal {
				t.Errorf("a task that was %v, with the effects %q: %v", outcome(o), effects, err)
			}
		}
	}
	for next, legal := range map[string]bool{"1": false, "2": true, "3": true, "4": false} {
		w := letters{last: 1, received: 1, excused: 1}
		if err := w.note(next); (err == nil) != legal {
			t.Errorf("letter %s after letter 1 and a lost reply: %v", next, err)
		}
	}
}
