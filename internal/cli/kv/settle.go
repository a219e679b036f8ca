package kv

import (
	"bytes"
	"context"
	"crypto/rand"
	"os"
	"strings"
	"time"

	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// settlesJob reports whether a script acknowledges a message under take --manual-ack.
func settlesJob(script string) bool {
	if os.Getenv("WEENSYDB_ACK_TOKEN") == "" {
		return false
	}
	for line := range strings.Lines(script) {
		if words, _ := splitWords(commandOf(line)); len(words) > 0 && words[0] == "ack" {
			return true
		}
	}
	return false
}

// settle commits a script for which settlesJob is true, and waits out an outage until take terminates it. The ack
// makes it safe to repeat, and the request ID recovers a result that was lost.
func (c *TxnCommand) settle(s *session.Session, script string) error {
	var results bytes.Buffer
	var doubtSince time.Time // when the first commit without an outcome was sent
	id := rand.Text()
	attempt := func(context.Context) error {
		s.DropLostTransaction()
		conn, err := s.Connect(c.Target)
		if err != nil {
			return err
		}
		results.Reset()
		began := time.Now()
		conn.RequestID = id
		err = c.try(s, conn, script, &results)
		if remote.IsOutage(err) && conn.Transaction == nil && doubtSince.IsZero() {
			doubtSince = began
		}
		conn.Broken = err != nil
		return err
	}
	err := child.Persist(context.Background(), s, c.Target, attempt)
	if remote.HasReply(err, wire.ErrNoMemory) {
		id = "" // the server cannot store a result, but the job must finish
		err = child.Persist(context.Background(), s, c.Target, attempt)
	}
	// An expiry time in the script can make its requests differ from those of the first attempt.
	unrecognized := id == "" || time.Since(doubtSince) > remote.IDsKeptFor || remote.HasReply(err, wire.ErrReused)
	switch {
	case err == nil:
		return session.PrintValue(s.Stdout, results.Bytes(), false)
	case !doubtSince.IsZero() && unrecognized:
		return exit.Unreachable("an earlier attempt may or may not have been applied: %w", err)
	}
	return err
}
