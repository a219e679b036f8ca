package lock

import "testing"

// An operator sees the whole wait. The client counts its lease from its latest request.
func TestWaitedAfterARepetition(t *testing.T) {
	table := New(Options{})
	r := &Request{Op: Lock, Names: []string{"a"}, TTL: 1000, Wait: 1000, ID: "id"}
	table.Wait(r, nil, 100)
	table.Wait(r, nil, 300)
	if queue := table.Queue("a", 2, 350); len(queue) != 1 || queue[0].Waited != 250 {
		t.Errorf("the queue is %+v", queue)
	}
	if d, ok := table.Next(350); !ok || d.Waited != 50 {
		t.Errorf("the grant is %+v", d)
	}
}
