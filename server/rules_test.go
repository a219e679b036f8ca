package server

import (
	"testing"

	"weensydb/internal/auth"
	"weensydb/wire"
)

func TestEveryRequestHasARule(t *testing.T) {
	op := wire.Op(0)
	for ; op.Valid(); op++ {
		if rules[op].scope == noRule {
			t.Errorf("%v has no rule in access.go, so it is denied to every user", op)
		}
	}
	s := Session{req: wire.Request{Op: op}}
	if s.permitted(&auth.Grant{Rights: auth.Read | auth.Write | auth.Admin}) {
		t.Error("a request without a rule is permitted")
	}
}
