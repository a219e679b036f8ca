package lock

import "testing"

func TestSendWithReusedID(t *testing.T) {
	send := func(body string) *Request {
		return &Request{Op: Send, Names: jobBox, ID: "order-17", Body: []byte(body)}
	}
	table := New(jobOptions)
	first := table.run(send("charge"), 1)
	restored := New(jobOptions)
	restorer := restored.Restorer()
	state := table.State()
	for i := len(state) - 1; i >= 0; i-- { // a snapshot has no order
		restorer.Add(state[i].Position, &state[i].Effect)
	}
	restorer.Finish()
	for name, table := range map[string]*Table{"live": table, "replayed": replayAll(jobOptions, history(table)), "restored": restored} {
		if d := table.Decide(send("charge"), 2); d.Status != OK || d.Number != first.Number || d.Effect.Kind != 0 {
			t.Errorf("%s: a retry gets %+v", name, d)
		}
		if d := table.Decide(send("refund"), 2); d.Status != Reused {
			t.Errorf("%s: another message gets %+v", name, d)
		}
	}
}

func TestBodyDigestIsFixed(t *testing.T) {
	if got := bodyDigest([]byte("123456789")); got != 0x80000009_e3069283 {
		t.Errorf("got %#x", got)
	}
}
