package server

import (
	"strings"
	"testing"
)

func TestLeaseIsCheckedOnceAfterRequestsArrive(t *testing.T) {
	r := newFakeRouter()
	term, c := r.lead(), r.connect(t)
	c.ask(setA, "")
	r.log.sync(firstRound + 1)
	c.ask("", "STORED\r\n")

	term.lease = fakeLease{valid: true}
	c.ask(strings.Repeat("get a\r\n", 10), strings.Repeat("END\r\n", 10))
	if term.lease.proofs > 2 {
		t.Errorf("a pipeline read the lease's clock %d times", term.lease.proofs)
	}
	term.lease.valid = false
	c.ask("get a\r\n", valueOfA+"END\r\n")
}
