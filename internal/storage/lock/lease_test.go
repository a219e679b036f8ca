package lock

import "testing"

func TestLeaseOfMessage(t *testing.T) {
	const taken = `
		0 ann send box one
		> ann SENT #1
		0 ann take box 10
		> ann MESSAGE one #1 2`
	for name, script := range map[string]string{
		"it is extended, and never shortened": `
			5 ann lease box 1 2 100
			> ann LEASE 100
			6 ann lease box 1 2 1
			> ann LEASE 99
			7 bob take box 10 1000
			105 time passes
			106 time passes
			> bob MESSAGE one #1 6`,
		"an extension survives a crash": `
			5 ann lease box 1 2 100
			> ann LEASE 100
			6 server crashes
			106 bob take box 10
			> bob EMPTY
			106 ann ack box 1 2
			> ann ACKED`,
		"an expired holder is refused": `
			11 ann lease box 1 2 100
			> ann LOST
			11 ann lease box 1 0 100
			> ann LOST`,
		"giving back wakes a waiter, and cannot be repeated": `
			1 bob take box 10 1000
			2 ann lease box 1 2 0
			> ann LEASE 0
			> bob MESSAGE one #1 4
			3 server crashes
			3 ann lease box 1 2 0
			> ann LOST
			3 ann lease box 1 2 100
			> ann LOST
			3 bob ack box 1 4
			> bob ACKED`,
		"a lock of the same name is unaffected": `
			0 bob lock box 10
			> bob LOCKED 3 10 0
			1 ann renew box 1 100
			> ann LOST
			1 ann lease box 1 2 100
			> ann LEASE 100
			11 bob fence box 3
			> bob STALE`,
	} {
		t.Run(name, func(t *testing.T) { converse(t, taken+script) })
	}
}

func TestLeaseOfPinnedMessage(t *testing.T) {
	table, box := New(Options{}), []string{"box"}
	table.Replay(&Effect{Kind: Sent, Names: box}, 1)
	table.Replay(&Effect{Kind: Taken, Names: box, Number: 1, TTL: 10}, 2)
	table.Restart(0)
	ack := &Effect{Kind: Removed, Names: box, Number: 1}
	table.Pin(ack)
	r := &Request{Op: Lease, Names: box, Number: 1, Token: 2}
	if d := table.Decide(r, 0); d.Status != Bound {
		t.Errorf("giving back: %+v", d)
	}
	r.TTL = 100
	d := table.Decide(r, 0)
	table.Apply(&d, 3, 0)
	if d, due := table.Next(1000); due {
		t.Errorf("the extension has ended the pin: %+v", d)
	}
	table.Unpin(ack, 1000)
	if due := table.Due(); due != 1101 {
		t.Errorf("the lease ends at %d", due)
	}
}
