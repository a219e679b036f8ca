package lock

import (
	"strconv"
	"testing"
)

// TestForget sends messages with IDs for some seconds. Each ID is known for a minute,
// and there are few records that forget them.
func TestForget(t *testing.T) {
	for _, perSecond := range []int{1000, forgetMost * 3 / 2} {
		t.Run(strconv.Itoa(perSecond), func(t *testing.T) { forget(t, perSecond) })
	}
}

func forget(t *testing.T, perSecond int) {
	const seconds = 3
	table := New(Options{MaxMessages: 1 << 30, MaxBytes: 1 << 30})
	sent := func(i int) *Request { return &Request{Op: Send, Names: []string{"box"}, ID: strconv.Itoa(i)} }
	position := uint64(0)
	for i := range perSecond * seconds {
		position++
		d := table.Decide(sent(i), 0)
		table.Apply(&d, position, int64(i*1000/perSecond))
	}
	records := 0
	for table.Due() < 1<<40 {
		now := table.Due()
		d, _ := table.Next(now)
		table.Apply(&d, position, now)
		records++
		for i := 0; i < perSecond*seconds; i += perSecond / 8 {
			known := table.Decide(sent(i), now).Effect.Kind == 0
			if age := now - int64(i*1000/perSecond); age <= keepAnswers && !known {
				t.Fatalf("after %d ms an ID is not known any more", age)
			}
		}
	}
	if most := seconds * (perSecond/forgetMost + 1); len(table.answers.known.all) > 0 || records > most {
		t.Errorf("%d records, and %d IDs are still known; want %d records at most", records, len(table.answers.known.all), most)
	}
}
