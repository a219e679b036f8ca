package simulated

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// TestHistoriesCatch gives a client a first write, the outcome of a second, and then two reads.
func TestHistoriesCatch(t *testing.T) {
	testutil.Sequential(t)
	const first, second = "1", "2"
	for _, c := range []struct {
		name    string
		legal   bool
		outcome outcome
		reads   [2]string
	}{
		{"a correct server", true, answered, [2]string{second, second}},
		{"a lost reply whose write takes effect late", true, unknown, [2]string{first, second}},
		{"an abandoned write with effect", true, abandoned, [2]string{second, second}},
		{"an abandoned write without effect", true, abandoned, [2]string{first, first}},
		{"a refusal", true, refused, [2]string{first, first}},
		{"a stale read", false, answered, [2]string{first, second}},
		{"a lost write", false, answered, [2]string{second, first}},
		{"an abandoned write that takes effect late", false, abandoned, [2]string{first, second}},
		{"an unknown outcome that is undone", false, unknown, [2]string{second, first}},
		{"a refused write that was executed", false, refused, [2]string{second, second}},
	} {
		g := new(keyGroup)
		w := items{load: new(load), groups: []*keyGroup{g}}
		for i, r := range []request{
			{op: linear.Op{Verb: linear.Store, Value: first}, outcome: answered},
			{op: linear.Op{Verb: linear.Store, Value: second}, outcome: c.outcome},
			{got: found([]byte(c.reads[0]), 0), outcome: answered},
			{got: found([]byte(c.reads[1]), 0), outcome: answered},
		} {
			r.call, r.back = time.Duration(2*i), time.Duration(2*i+1)
			w.record(g, r)
		}
		if err := w.check(); (err == nil) != c.legal {
			t.Errorf("%s: legal is %v, but the result is %v", c.name, c.legal, err)
		}
	}
}

func TestMailChecksCatch(t *testing.T) {
	testutil.Sequential(t)
	for l, legal := range map[letter]bool{
		{sent: answered, delivered: true, consumed: 1}:      true,
		{sent: answered, delivered: true, maybeAcked: true}: true,
		{sent: unknown}:                               true,
		{sent: answered}:                              false,
		{sent: unknown, delivered: true}:              false,
		{sent: refused, delivered: true, consumed: 1}: false,
	} {
		w := mail{letters: map[string]*letter{"body": &l}}
		if err := w.check(); (err == nil) != legal {
			t.Errorf("%+v: legal is %v, but the result is %v", l, legal, err)
		}
	}
	consumed := letter{consumed: 1}
	if consumed.deliver("body", 2) == nil || consumed.consume("body", 2) == nil {
		t.Error("a message may arrive twice")
	}
}

func TestMirrorCatches(t *testing.T) {
	testutil.Sequential(t)
	put := func(position uint64, value int, keys ...string) client.Event {
		event := client.Event{Position: position}
		for _, key := range keys {
			item := client.Item{Key: key, Value: fmt.Append(nil, value), CAS: uint64(value)}
			event.Changes = append(event.Changes, client.Change{Kind: client.Stored, Item: item})
		}
		return event
	}
	one, two, three := put(1, 1, counterKey, "a", "b"), put(2, 2, counterKey, "a", "b"), put(3, 3, counterKey, "a", "b")
	other := put(7, 7, "other")
	database := contents{counterKey: {"3", 3}, "a": {"3", 3}, "b": {"3", 3}, "other": {"7", 7}}
	for name, events := range map[string][]client.Event{
		"":                        {one, two, three, put(3, 0), other},
		"a gap":                   {one, three, other},
		"a gap after the listing": {two, three, other},
		"a duplicate":             {one, two, three, other, other},
		"a value twice":           {one, two, three, other, put(8, 7, "other")},
		"progress that goes back": {one, two, three, put(2, 0), other},
		"a split transaction":     {one, two, put(3, 3, counterKey, "a"), put(4, 3, "b"), other},
		"a lost put":              {one, two, three},
		"a lost delete":           {one, two, three, other, put(8, 8, "deleted")},
	} {
		m, err := newMirror(contents{}, 0, false), error(nil)
		for _, event := range events {
			err = errors.Join(err, m.apply(event))
		}
		if err = errors.Join(err, m.equals(database)); (err == nil) != (name == "") {
			t.Errorf("%q: the result is %v", name, err)
		}
	}
}
