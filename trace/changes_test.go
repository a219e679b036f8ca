package trace

import (
	"encoding/json"
	"testing"
)

func TestChanges(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{`null`, `{"state":"INIT","locks":["a:b, \"c\""]}`, `state INIT, locks [a:b, \"c\"]`},
		{`{"state":"INIT","locks":["a"]}`, `{"state":"READY","locks":["a"],"peers":[{"id":1}]}`, `state READY, peers [{id 1}]`},
		{`{"state":"READY","locks":["a"]}`, `{"state":"READY"}`, `locks none`},
		{`{"blocked":true}`, `{}`, `blocked false`},
		{`3`, `4`, `4`},
		{`{"n":3}`, `{"n":3}`, ``},
	} {
		var before []field
		if c.before != "null" {
			before = fields(json.RawMessage(c.before))
		}
		if got := changes(before, fields(json.RawMessage(c.after))); got != c.want {
			t.Errorf("from %s to %s: %q, want %q", c.before, c.after, got, c.want)
		}
	}
}
