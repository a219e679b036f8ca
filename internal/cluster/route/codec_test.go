package route

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// fill gives every exported field of v a value of its own, except those named in skip.
func fill(v reflect.Value, next *int, skip ...string) {
	*next++
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(int64(*next) * 300)
	case reflect.Int8, reflect.Int16, reflect.Int32:
		v.SetInt(int64(*next%100 + 1))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(*next%200 + 1))
	case reflect.String:
		v.SetString(string([]byte{0xff, byte(*next)}))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), next, skip...)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fallthrough
	case reflect.Array:
		for i := range v.Len() {
			fill(v.Index(i), next, skip...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() && !slices.Contains(skip, f.Name) {
				fill(v.Field(i), next, skip...)
			}
		}
	}
}

func filled[T any](skip ...string) (v T) {
	fill(reflect.ValueOf(&v).Elem(), new(int), skip...)
	return v
}

// requests have every field set that a front end may set. A field that the codec lacks fails the test.
func requests() []store.Request {
	item := filled[store.Request]("Op", "Tx", "Lock", "GiveUp", "Now", "Elapsed", "Coordinated")
	coordination := filled[store.Coordination]("Now", "Waits", "Answer", "Position", "Replayed", "Done",
		"Unlimited", // It travels as Request.Uncounted.
		"Retry")     // Only a Reserve has it; see TestReserveHasTheLayoutOfOtherRequests.
	tx := filled[store.Transaction]("Requests", "Outcomes", "Elapsed", "Failed", "Number", "Repeated", "Replayed", "Span")
	coordinate := store.Request{Op: store.Coordinate, Key: []byte{}, Lock: &coordination}
	fence := store.Request{Op: store.Coordinate, Key: []byte{}, Lock: new(coordination)}
	fence.Lock.Op, fence.Lock.Names = lock.Fence, []string{"name"}
	tx.Requests, tx.Outcomes = []store.Request{item, fence}, make([]store.Outcome, 2)
	prepared, once := tx, tx
	prepared.Receipt, once.Name = nil, ""
	return []store.Request{item, coordinate, {Op: store.Transact, Key: []byte{}, Tx: &prepared}, {Op: store.Transact, Key: []byte{}, Tx: &once}}
}

// The Table relies on these rules of a Transaction.
func TestInvalidTransactionsAreRejected(t *testing.T) {
	step := func(op lock.Op, names ...string) []store.Request {
		return []store.Request{{Op: store.Coordinate, Lock: &store.Coordination{Request: lock.Request{Op: op, Names: names}}}}
	}
	for name, tx := range map[string]store.Transaction{
		"a name and a receipt": {Name: "t", Receipt: new(store.Receipt)},
		"a fence without name": {Name: "t", Requests: step(lock.Fence)},
		"a flush":              {Requests: []store.Request{{Op: store.Flush}}},
		"a transaction":        {Requests: []store.Request{{Op: store.Transact}}},
		"an unknown operation": {Requests: []store.Request{{Op: 200}}},
		"a take":               {Name: "t", Requests: step(lock.Take, "box")},
		"a send without name":  {Requests: step(lock.Send)},
	} {
		var c backend.Codec
		c.Request(&store.Request{Op: store.Transact, Tx: &tx})
		d := backend.Decoder(c.Data)
		if d.Request(new(store.Request)); !d.Bad {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestOnlyDefinedOperationsAreDecoded(t *testing.T) {
	for i := range 256 {
		op := store.Op(i)
		var c backend.Codec
		c.Request(&store.Request{Op: op, Tx: new(store.Transaction), Lock: new(store.Coordination)})
		d := backend.Decoder(c.Data)
		d.Request(new(store.Request))
		if d.Bad == op.Defined() {
			t.Errorf("operation %d: Bad is %t", op, d.Bad)
		}
	}
}

// Nodes of two releases exchange these numbers.
func TestOperationNumbers(t *testing.T) {
	for want, op := range []store.Op{
		store.Get, store.Peek, store.Set, store.Add, store.Replace, store.Append, store.Prepend, store.CompareSet, store.Delete,
		store.Incr, store.Decr, store.Touch, store.Exchange, store.Flush, store.Transact, store.Coordinate, store.Commit,
		store.Abort, store.Advance,
	} {
		if int(op) != want {
			t.Errorf("store.Op %d has become %d", want, op)
		}
	}
	for i, op := range []lock.Op{
		lock.Lock, lock.Renew, lock.Unlock, lock.Fence, lock.Send, lock.Receive, lock.Take, lock.Ack, lock.Lease,
		lock.SendAfter, lock.Release, lock.Claim, lock.Peek, lock.Reserve, lock.Yield, lock.Discard,
	} {
		if int(op) != i+1 {
			t.Errorf("lock.Op %d has become %d", i+1, op)
		}
	}
}

func TestRequestsTravelWhole(t *testing.T) {
	for _, want := range requests() {
		var c backend.Codec
		c.Request(&want)
		for n := range len(c.Data) + 1 {
			var got store.Request
			d := backend.Decoder(c.Data[:n])
			if d.Request(&got); d.Bad != (n < len(c.Data)) {
				t.Fatalf("%d of %d bytes: Bad is %t", n, len(c.Data), d.Bad)
			} else if !d.Bad && !reflect.DeepEqual(got, want) {
				t.Errorf("got %+v, want %+v", got, want)
			}
		}
	}
}

// Each option must travel also when it is the only one.
func TestSingleOptions(t *testing.T) {
	all := reflect.ValueOf(requests()[0])
	for i := range all.NumField() {
		var want, got store.Request
		reflect.ValueOf(&want).Elem().Field(i).Set(all.Field(i))
		var c backend.Codec
		c.Request(&want)
		d := backend.Decoder(c.Data)
		if d.Request(&got); all.Field(i).Kind() != reflect.Func && !reflect.DeepEqual(reflect.ValueOf(got).Field(i).Interface(), all.Field(i).Interface()) {
			t.Errorf("%s is lost", all.Type().Field(i).Name)
		}
	}
}

func TestResultsTravelWhole(t *testing.T) {
	outcome := filled[store.Outcome]("Status")
	for i := range requests() {
		sent := requests()[i]
		if tx := sent.Tx; tx != nil {
			tx.Outcomes, tx.Failed, tx.Number, tx.Repeated = []store.Outcome{outcome, outcome}, 2, 7, true
		}
		if l := sent.Lock; l != nil {
			l.Answer, l.Purge.Done = filled[lock.Decision]("Effect", "Waiter", "Deliveries", "Attempts", "Age", "State"), true
		}
		var c backend.Codec
		c.Result(&sent, &store.Result{Outcome: outcome, Now: 9}, false)
		got, res, d := requests()[i], store.Result{}, backend.Decoder(c.Data)
		if d.Result(&got, &res, false); d.Bad || len(d.Data) > 0 || res.Now != 9 || !reflect.DeepEqual(res.Outcome, outcome) || !reflect.DeepEqual(got, sent) {
			t.Errorf("got %+v and %+v, want %+v and %+v", got, res.Outcome, sent, outcome)
		}
	}
}

func TestDescriptionsOfMessagesTravelWhole(t *testing.T) {
	for _, op := range []lock.Op{lock.Claim, lock.Peek, lock.Reserve} {
		sent, got := backend.Coordinate(lock.Request{Op: op}), backend.Coordinate(lock.Request{Op: op})
		sent.Lock.Answer = filled[lock.Decision]("Status", "Effect", "Waiter")
		if op != lock.Reserve {
			sent.Lock.Answer.Attempts = 0
		}
		var c backend.Codec
		c.Result(&sent, new(store.Result), false)
		d := backend.Decoder(c.Data)
		if d.Result(&got, new(store.Result), false); d.Bad || len(d.Data) > 0 || !reflect.DeepEqual(got, sent) {
			t.Errorf("got %+v, want %+v", got.Lock.Answer, sent.Lock.Answer)
		}
	}
}

// An older leader must decode a Reserve in order to reject it.
func TestReserveHasTheLayoutOfOtherRequests(t *testing.T) {
	want := backend.Coordinate(lock.Request{Op: lock.Reserve, Names: []string{"box"}, TTL: 5, ID: "id", Retry: true})
	claim := backend.Coordinate(lock.Request{Op: lock.Claim, Names: []string{"box"}, TTL: 5, ID: "id", Token: 1})
	var c, other backend.Codec
	c.Request(&want)
	other.Request(&claim)
	if !bytes.Equal(c.Data, bytes.Replace(other.Data, []byte{byte(lock.Claim)}, []byte{byte(lock.Reserve)}, 1)) {
		t.Errorf("a reserve is %q, and a claim %q", c.Data, other.Data)
	}
	var got store.Request
	d := backend.Decoder(c.Data)
	if d.Request(&got); d.Bad || !got.Lock.Retry || got.Lock.Token != 0 {
		t.Errorf("got %+v", got.Lock)
	}
}

func TestQueriesTravelWhole(t *testing.T) {
	want := filled[backend.Query]("Err", "Cursor", "Bucket")
	want.Cursor = filled[store.Cursor]("Position")
	want.Cursor.Seek(12345)
	var got backend.Query
	if !decodeQuery(encodeQuery(&want), &got) || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// The bytes are part of format version 3: nodes of two releases exchange them, and logs hold them.
func TestFormat(t *testing.T) {
	c := backend.Codec{Data: appendMessage(nil, windowKind, 300)}
	(&head{waited: 1, allowance: 2, prefixes: []string{"p"}, effects: true, brief: true}).code(&c)
	set := store.Request{Op: store.Set, Key: []byte("k"), Value: []byte("v"), Flags: 5, Expiry: 6}
	c.Request(&set)
	c.Data = appendMessage(c.Data, answerKind, 300)
	c.Result(&set, &store.Result{Outcome: store.Outcome{Item: store.Item{ID: 7, CAS: 8}, ValueLen: 1}}, true)
	c.Data = appendMessage(appendMessage(c.Data, markKind, 9), endKind, 0)
	if want := "\x03\xac\x02\x01\x02\x03\x01\x01p" + "\x09\x01k\x01v\x05\x06" + "\x12\xac\x02\x01\x07\x08\x00\x00\x00\x01" + "\x16\x09\x17\x00"; string(c.Data) != want {
		t.Errorf("got %q, want %q", c.Data, want)
	}
}
