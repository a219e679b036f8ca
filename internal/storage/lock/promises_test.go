package lock

import (
	"fmt"
	"strings"
	"testing"
)

// The promises, each as a conversation that shows it.

func TestLockPromises(t *testing.T) {
	for _, p := range []struct{ promise, script string }{
		{"at most one unexpired holder", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			110 bob lock a 50
			> bob BUSY
			120 ann unlock a 1
			> ann UNLOCKED
			130 bob lock a 50
			> bob LOCKED 3 50 0
		`},
		{"whoever checks the fence refuses a holder that slept beyond its lease", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			120 ann fence a 1
			> ann FENCED
			200 bob lock a 50
			> bob LOCKED 3 50 0
			201 ann fence a 1
			> ann STALE
			201 bob fence a 3
			> bob FENCED
		`},
		{"tokens increase, across restart and re-creation", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			110 ann unlock a 1
			> ann UNLOCKED
			120 server crashes
			130 ann lock a 50
			> ann LOCKED 3 50 0
		`},
		{"the session is live at the grant", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			110 bob lock a 50 1000
			120 cat lock a 50 1000
			130 bob gone
			140 ann unlock a 1
			> ann UNLOCKED
			> cat LOCKED 3 50 20
		`},
		{"expiry is late, never early", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			150 bob lock a 50
			> bob BUSY
			151 bob lock a 50
			> bob LOCKED 3 50 0
		`},
		{"a new lease counts from its request, and never ends before the old one", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			110 ann renew a 1 100
			> ann RENEWED 100
			120 ann renew a 1 10
			> ann RENEWED 90
			210 bob lock a 50
			> bob BUSY
			211 bob lock a 50
			> bob LOCKED 5 50 0
		`},
		{"renew and release match lock and token; a stale one does nothing", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			100 bob lock b 50
			> bob LOCKED 2 50 0
			110 bob unlock a 2
			> bob LOST
			110 bob renew a 2 1000
			> bob LOST
			110 ann unlock a 1
			> ann UNLOCKED
			110 ann unlock a 1
			> ann LOST
			110 ann renew a 1 1000
			> ann LOST
		`},
		{"a retried request is granted once, and answers LOST after the release", `
			100 ann lock a 50 0 id
			> ann LOCKED 1 50 0
			120 ann lock a 50 0 id
			> ann LOCKED 1 30 0
			130 ann unlock a 1
			> ann UNLOCKED
			60130 ann lock a 50 0 id
			> ann LOST
			61130 ann lock a 50 0 id
			> ann LOCKED 4 50 0
		`},
		{"an ID belongs to its names", `
			100 ann lock a 50 0 1
			> ann LOCKED 1 50 0
			100 bob lock b 50 0 1
			> bob LOCKED 2 50 0
		`},
		{"a retry takes over the place in the queue", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			110 bob lock a 50 1000 id
			120 cat lock a 50 1000
			130 bob2 lock a 50 1000 id
			> bob BUSY
			131 bob gone
			140 ann unlock a 1
			> ann UNLOCKED
			> bob2 LOCKED 3 50 10
		`},
		{"a request whose clock was read before that of another takes nothing from its lease", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			120 bob lock a 50 1000
			110 ann unlock a 1
			> ann UNLOCKED
			> bob LOCKED 3 50 0
			170 cat lock a 50
			> cat BUSY
			171 cat lock a 50
			> cat LOCKED 5 50 0
		`},
		{"after a restart every lease has its full time again", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			140 server crashes
			190 bob lock a 50
			> bob BUSY
			191 bob lock a 50
			> bob LOCKED 3 50 0
		`},
		{"under a new leader every lease has its full time again", `
			100 ann lock a 100
			> ann LOCKED 1 100 0
			150 bob lock b 60
			> bob LOCKED 2 60 0
			160 server leads
			220 cat lock b 50
			> cat BUSY
			221 cat lock b 50
			> cat LOCKED 4 50 0
			260 dan lock a 50
			> dan BUSY
		`},
		{"after a restart an ID is known for its full time again", `
			100 ann lock a 50 0 id
			> ann LOCKED 1 50 0
			110 ann unlock a 1
			> ann UNLOCKED
			50000 server crashes
			110000 ann lock a 50 0 id
			> ann LOST
			111000 ann lock a 50 0 id
			> ann LOCKED 4 50 0
		`},
		{"a retry after its first request has left the queue waits by itself", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			110 bob lock a 50 1000 id
			120 bob gone
			130 bob lock a 50 1000 id
			140 ann unlock a 1
			> ann UNLOCKED
			> bob LOCKED 3 50 10
		`},
		{"who has waited for long enough is told so", `
			100 ann lock a 50
			> ann LOCKED 1 50 0
			110 bob lock a 50 20
			130 time passes
			> bob BUSY
		`},
		{"all names or none, with one fence, until one is given back", `
			100 ann lock b 50
			> ann LOCKED 1 50 0
			110 bob lockall 2 a b 50
			> bob BUSY
			110 bob lockall 2 a b 50 1000
			120 cat lock a 50
			> cat BUSY
			130 ann unlock b 1
			> ann UNLOCKED
			> bob LOCKED 3 50 20
			140 bob fence a 3
			> bob FENCED
			140 bob unlock b 3
			> bob UNLOCKED
			150 cat lock a 50
			> cat LOCKED 5 50 0
		`},
		{"a name may be there twice", `
			100 ann lockall 2 a a 50
			> ann LOCKED 1 50 0
			110 bob lockall 2 a a 50 1000
			120 ann unlock a 1
			> ann UNLOCKED
			> bob LOCKED 3 50 10
		`},
	} {
		t.Run(p.promise, func(t *testing.T) { converse(t, p.script) })
	}
}

func TestMailboxPromises(t *testing.T) {
	for _, p := range []struct{ promise, script string }{
		{"recv gives a message at most once", `
			100 ann send box hello
			> ann SENT #1
			110 bob recv box
			> bob MESSAGE hello #1
			120 server crashes
			130 bob recv box
			> bob EMPTY
		`},
		{"a message is sent once", `
			100 ann send box hello id
			> ann SENT #1
			110 ann send box hello id
			> ann SENT #1
			120 bob recv box
			> bob MESSAGE hello #1
			120 ann send box hello id
			> ann SENT #1
			120 bob recv box
			> bob EMPTY
		`},
		{"a send wakes one receiver, the first", `
			100 bob recv box 1000
			110 cat recv box 1000
			120 ann send box hello
			> ann SENT #1
			> bob MESSAGE hello #1
			1110 ann send box you
			> cat EMPTY
			> ann SENT #3
		`},
		{"take gives a message again unless it is acknowledged, in its old order", `
			100 ann send box one
			> ann SENT #1
			100 ann send box two
			> ann SENT #2
			110 bob take box 50
			> bob MESSAGE one #1 3
			161 bob take box 50
			> bob MESSAGE one #1 5
			162 bob ack box 1 3
			> bob LOST
			163 bob ack box 1 5
			> bob ACKED
			164 bob ack box 1 5
			> bob LOST
			165 bob take box 50
			> bob MESSAGE two #2 7
		`},
		{"a message that is not lent cannot be acknowledged", `
			100 ann send box one
			> ann SENT #1
			110 bob ack box 1 0
			> bob LOST
		`},
		{"after a restart a message is lent for its full time again", `
			100 ann send box one
			> ann SENT #1
			110 bob take box 50
			> bob MESSAGE one #1 2
			150 server crashes
			200 cat take box 50
			> cat EMPTY
			200 bob ack box 1 2
			> bob ACKED
		`},
		{"a mailbox is bounded, lent messages included", `
			100 ann send box one
			> ann SENT #1
			100 ann send box two
			> ann SENT #2
			100 ann send box three
			> ann SENT #3
			100 bob take box 50
			> bob MESSAGE one #1 4
			100 ann send box four
			> ann FULL
			100 bob ack box 1 4
			> bob ACKED
			100 ann send box four
			> ann SENT #6
		`},
	} {
		t.Run(p.promise, func(t *testing.T) { converse(t, p.script) })
	}
}

// TestFIFO has a thousand wait, who are granted in the order in which they came.
func TestFIFO(t *testing.T) {
	const clients = 1000
	var script strings.Builder
	script.WriteString("0 c0 lock a 50\n> c0 LOCKED 1 50 0\n")
	for i := 1; i < clients; i++ {
		fmt.Fprintf(&script, "1 c%d lock a 50 1000\n", i)
	}
	for i := range clients - 1 {
		fmt.Fprintf(&script, "2 c%d unlock a %d\n> c%d UNLOCKED\n> c%d LOCKED %d 50 1\n", i, 2*i+1, i, i+1, 2*i+3)
	}
	converse(t, script.String())
}
