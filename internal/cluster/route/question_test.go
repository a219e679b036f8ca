package route

import (
	"os"
	"reflect"
	"slices"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// unsentFields are the fields of a backend.Query that a leader must not receive. Every other field is an argument.
var unsentFields = []string{
	"Tour", "Need", "Err", "Barrier", "Stats", "SSD", "OldestAccess", "Database", "Process", "Clock", "RetainedLog",
	"Locks", "Waiters", "Mailboxes", "Prepared", "More", "Record", "Entries", "Examined",
}

// A spyEngine records the query that it receives, and replaces it by a fixed answer.
type spyEngine struct {
	backend.Backend
	received, answer backend.Query
}

func (e *spyEngine) Query(q *backend.Query, _ *backend.Ticket) bool {
	e.received = *q
	*q = e.answer
	return true
}

// askThroughFollower sends q to a leader that gives answer, and returns the query that its engine has received.
func askThroughFollower(t *testing.T, q *backend.Query, answer backend.Query) backend.Query {
	spy := &spyEngine{answer: answer}
	run(t, nil, func(r *rig) {
		spy.Backend = r.engine
		r.leader.service.Load().term.Engine = spy
		done := make(chan struct{})
		r.follower.Query(q, backend.NewTicket(func() { close(done) }))
		<-done
	})
	return spy.received
}

// fullQuery returns a query that has a value in every field that can travel.
func fullQuery() backend.Query {
	q := filled[backend.Query]("Err")
	q.Kind = backend.Stats // The leader passes this kind to its engine exactly once.
	q.Bucket = 5
	q.Allowance = 1 << 20
	q.Cursor.Seek(12345)
	return q
}

// wantFields names each field in which got differs from want.
func wantFields(t *testing.T, got, want backend.Query) {
	t.Helper()
	gotLines := describeFields("Query", reflect.ValueOf(got))
	for _, line := range describeFields("Query", reflect.ValueOf(want)) {
		if !slices.Contains(gotLines, line) {
			t.Errorf("did not arrive: %s", line)
		}
	}
	if got.Cursor.Place() != want.Cursor.Place() {
		t.Errorf("the Cursor's place is %d, want %d", got.Cursor.Place(), want.Cursor.Place())
	}
}

func TestEveryArgumentReachesTheLeader(t *testing.T) {
	q, want := fullQuery(), fullQuery()
	for _, name := range unsentFields {
		reflect.ValueOf(&want).Elem().FieldByName(name).SetZero()
	}
	want.Cursor.Page, want.Cursor.Held, want.Cursor.Position = nil, "", 0

	got := askThroughFollower(t, &q, backend.Query{})
	got.Allowance = q.Allowance // The leader hides it from its engine, and returns it in the answer.
	wantFields(t, got, want)
}

func TestEveryResultReachesTheFollower(t *testing.T) {
	answer := fullQuery()
	answer.Barrier = 0
	q := backend.Query{Allowance: answer.Allowance}
	askThroughFollower(t, &q, answer)

	answer.Cursor.Position = 0 // The leader has already waited for it.
	wantFields(t, q, answer)
}

// TestEveryFieldOfAQueryIsTested finds the fields that the two tests above would pass over, because they are
// unexported or have a type that fill does not know. Gob silently drops unexported fields.
func TestEveryFieldOfAQueryIsTested(t *testing.T) {
	known := []string{"Kind", "Err", "keys", "examined"}
	q := fullQuery()
	for _, v := range []reflect.Value{reflect.ValueOf(q), reflect.ValueOf(q.Range), reflect.ValueOf(q.Cursor)} {
		for field, value := range v.Fields() {
			if value.IsZero() && !slices.Contains(known, field.Name) {
				t.Errorf("%v.%s may not reach another node: export it, or add its type to fill", v.Type(), field.Name)
			}
		}
	}
}

// TestQuestionOfRelease compares a question with the one that a follower of version 0.5.0 sends for the same query.
// It compares their fields, because gob's bytes begin with the definitions of types, which a release may extend.
func TestQuestionOfRelease(t *testing.T) {
	q := backend.Query{
		Kind: backend.UnorderedPage, Range: lock.Range{Prefix: "p", After: "a", Limit: 1}, MaxWaiters: 2, Bucket: 3, Lengths: true,
		Cursor: store.Cursor{Prefix: "c", KeysOnly: true}, Memory: 4, Order: 5, Slots: 6, Allowance: 7,
	}
	q.Cursor.Seek(8)
	released, err := os.ReadFile("testdata/question.gob")
	if err != nil {
		t.Fatal(err)
	}

	var received backend.Query
	if !decodeQuery(released, &received) {
		t.Fatal("the released question cannot be decoded")
	}
	wantFields(t, received, q)

	var got, want query
	if err := got.unmarshal(encodeQuery(new(q.Question()))); err != nil {
		t.Fatal(err)
	}
	if err := want.unmarshal(released); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("a released leader receives %+v, want %+v", got, want)
	}
}
