package wire

import "testing"

func TestEveryOpHasAName(t *testing.T) {
	for op := Op(0); op.Valid(); op++ {
		if op.String() == "" {
			t.Errorf("Op %d, which follows %v, is not in opNames", uint8(op), op-1)
		}
	}
}

func TestCoordinationsAreKnownInBothDialects(t *testing.T) {
	for _, op := range coordinations {
		for _, dialect := range []Dialect{Weensy, Memcache} {
			p := Parser{Dialect: dialect, MaxItemSize: 1 << 20}
			var r Request
			known := p.parseCoordination([]byte(op.String()), nil, &r)
			if !known || r.Op != op && r.Op != Error {
				t.Errorf("%v parses %q as %v", dialect, op, r.Op)
			}
		}
	}
}
