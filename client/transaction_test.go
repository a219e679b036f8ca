package client

import (
	"bufio"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// TestTransactionReplies: what becomes of a commit of one change, by what the server
// says to begin, ms and commit.
func TestTransactionReplies(t *testing.T) {
	for _, c := range []struct {
		name, replies string
		want          error
	}{
		{"committed", "OK|QUEUED|HD|COMMITTED #7", nil},
		{"a condition", "OK|QUEUED|ABORTED 1 EX", ErrAborted},
		{"a condition on absence", "OK|QUEUED|ABORTED 1 NS", ErrAborted},
		{"no memory", "OK|QUEUED|ABORTED 1 " + wire.ErrNoMemory, ErrNoMemory},
		{"refused at once", "OK|" + wire.ErrTooLarge + "|ABORTED 1 " + wire.ErrTooLarge, ErrTooLarge},
		{"no transaction after all", "OK|QUEUED|" + wire.ErrNoTransaction, nil},
		{"begin refused: the rest is carried out", wire.ErrNoMemory + "|HD|" + wire.ErrNoTransaction, ErrUnknownOutcome},
		{"not queued but done", "OK|HD|COMMITTED #7", ErrUnknownOutcome},
		{"a reply too few", "OK|QUEUED|COMMITTED #7", ErrUnknownOutcome},
		{"a reply too many", "OK|QUEUED|HD|HD|COMMITTED #7", ErrUnknownOutcome},
		{"the end before it is committed", "OK|QUEUED|HD", ErrUnknownOutcome},
	} {
		speak := afterLines(4, strings.ReplaceAll(c.replies, "|", "\r\n")+"\r\n") // begin, ms and its value, commit
		cl := openTalk(t, greeted(speak))
		err := network{cl}.Commit(t.Context(), "", []lowlevel.Step{{Kind: lowlevel.Put, Key: "k"}})
		if c.name == "no transaction after all" {
			if err == nil || errors.Is(err, ErrUnknownOutcome) || errors.Is(err, ErrAborted) {
				t.Errorf("%s: %v", c.name, err)
			}
		} else if !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, err, c.want)
		}
	}
}

// TestNoTransactions: a server that does not know begin, such as memcached, is not sent
// what it would carry out one by one; nor a message, which it would take for requests.
func TestNoTransactions(t *testing.T) {
	asked := make(chan string, 1)
	cl := openTalk(t, func(in *bufio.Reader, out io.Writer) error {
		afterLines(1, "VERSION 1.6.18\r\n")(in, out)
		afterLines(1, "MN\r\n")(in, out)
		line, err := in.ReadString('\n')
		asked <- line
		return err
	})
	for name, err := range map[string]error{
		"Update":         cl.Update(t.Context(), []string{"k"}, func(tx *Tx) error { return tx.Set("k", nil) }),
		"Send":           cl.Mailbox("box").Send(t.Context(), []byte("flush_all")),
		"CommitPrepared": cl.CommitPrepared(t.Context(), "t1"),
		"AbortPrepared":  cl.AbortPrepared(t.Context(), "t1"),
	} {
		if !errors.Is(err, errNoTransactions) {
			t.Errorf("%s: %v, want %v", name, err, errNoTransactions)
		}
	}
	must(t, cl.Close())
	if line := <-asked; line != "" {
		t.Errorf("the server was sent %q", line)
	}
}

// TestLookRepeated: a transaction that changes nothing is a read. If its answer is lost, it is
// sent again.
func TestLookRepeated(t *testing.T) {
	var times atomic.Int32
	speak := func(in *bufio.Reader, out io.Writer) error {
		for range 3 { // begin, fence, commit
			if _, err := in.ReadString('\n'); err != nil {
				return err
			}
		}
		if times.Add(1) == 1 {
			return io.EOF
		}
		_, err := io.WriteString(out, "OK\r\nQUEUED\r\nFENCED\r\nCOMMITTED #7\r\n")
		return err
	}
	cl := openTalk(t, greeted(speak))
	must(t, network{cl}.Commit(t.Context(), "", []lowlevel.Step{{Kind: lowlevel.Hold, Key: "k", Seen: 7}}))
}
