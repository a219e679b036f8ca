package admin

import (
	"bufio"
	"errors"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/kindtest"
)

func TestVerifyHandlesEveryKind(t *testing.T) {
	kindtest.CheckVerifier(t, func(_ *testing.T, r *store.Record) error {
		_, err := backend.CheckBlock(store.AppendItem(nil, 1, r))
		return err
	})
}

// inspected has what inspect prints for each kindtest.Effect, and the bytes of that effect. Both are formats.
var inspected = map[store.Kind]struct{ data, text string }{
	store.Put: {
		"\x01\x06\x03key\x00\xd0\x0f\x00\x05value",
		`"kind":"put","key":"key","flags":0,"expiry":"1970-01-01T00:00:02.000Z","id":0,"cas":0,"value":"value"`,
	},
	store.Remove:     {"\x02\x03key", `"kind":"remove","key":"key"`},
	store.FlushAt:    {"\x03\xd0\x0f", `"kind":"flush_at","at":"1970-01-01T00:00:02.000Z"`},
	store.FlushIt:    {"\x04", `"kind":"flush"`},
	store.Promise:    {"\x05\x03key\x05value", `"kind":"prepared","key":"key"`},
	store.Hold:       {"\x06\x03key", `"kind":"held","key":"key"`},
	store.Committed:  {"\x07\x03key", `"kind":"committed","key":"key"`},
	store.Aborted:    {"\x08\x03key", `"kind":"aborted","key":"key"`},
	store.ClockReset: {"\x09\xd0\x0f", `"kind":"clock_reset","at":"1970-01-01T00:00:02.000Z"`},
	store.Annotate:   {"\x0a\x03key\x05value", `"kind":"annotation","key":"key"`},
	store.Silent:     {"\x0b", `"kind":"silent"`},
	store.Retime:     {"\x0c\x03key\xd0\x0f", `"kind":"retime","key":"key","at":"1970-01-01T00:00:02.000Z"`},
	store.Note:       {"\x0d\x11session!\x00\x01\x02\x00\x00\x03\x00\x01\x00", `"kind":"note"`},

	store.Kind(lock.Grant): {
		"\x10\x01\x04name\x90\x03\x02id",
		`"kind":"grant","names":["name"],"ttl_ms":400,"request_id":"id"`,
	},
	store.Kind(lock.Renewed): {
		"\x11\x01\x04name\x03\x90\x03",
		`"kind":"renewed","names":["name"],"number":3,"ttl_ms":400`,
	},
	store.Kind(lock.Released): {"\x12\x01\x04name\x03", `"kind":"released","names":["name"],"number":3`},
	store.Kind(lock.Expired):  {"\x13\x01\x04name\x03", `"kind":"expired","names":["name"],"number":3`},
	store.Kind(lock.Sent): {
		"\x14\x01\x04name\x02id\x04body",
		`"kind":"sent","names":["name"],"request_id":"id","body":"body"`,
	},
	store.Kind(lock.Taken):    {"\x15\x01\x04name\x03\x90\x03", `"kind":"taken","names":["name"],"number":3,"ttl_ms":400`},
	store.Kind(lock.Returned): {"\x16\x01\x04name\x03", `"kind":"returned","names":["name"],"number":3`},
	store.Kind(lock.Removed):  {"\x17\x01\x04name\x03", `"kind":"removed","names":["name"],"number":3`},
	store.Kind(lock.Answered): {"\x18\x03\x02id", `"kind":"answered","number":3,"request_id":"id"`},
	store.Kind(lock.Forgot):   {"\x19\x03", `"kind":"forgot","number":3`},
	store.Kind(lock.Pinned):   {"\x1a\x01\x04name\x03", `"kind":"pinned","names":["name"],"number":3`},
	store.Kind(lock.Enqueued): {
		"\x1b\x01\x04name\x03\x04body\xd0\x0f\x90\x03\x05\x02",
		`"kind":"enqueued","names":["name"],"number":3,"ttl_ms":400,"until":"1970-01-01T00:00:02.000Z",` +
			`"place":5,"deliveries":2,"body":"body"`,
	},
	store.Kind(lock.Deferred): {
		"\x1c\x01\x04name\x03\xd0\x0f\x90\x03",
		`"kind":"deferred","names":["name"],"number":3,"ttl_ms":400,"until":"1970-01-01T00:00:02.000Z"`,
	},
}

func inspectEffect(kind store.Kind) (data []byte, line string, err error) {
	var text strings.Builder
	d := &dump{out: bufio.NewWriter(&text)}
	record := store.Record{Effects: []store.Effect{kindtest.Effect(kind)}}
	data = record.AppendTo(nil)
	err = errors.Join(d.print(dumpedRecord{}, data), d.out.Flush())
	_, effects, _ := strings.Cut(text.String(), `"effects":[{`)
	return data[1:], strings.TrimSuffix(effects, "}]}\n"), err
}

func TestInspectHandlesEveryKind(t *testing.T) {
	kindtest.Each(t, func(t *testing.T, kind store.Kind) {
		data, text, err := inspectEffect(kind)
		testutil.Must(t, err)
		want := inspected[kind]
		if string(data) != want.data || text != want.text {
			t.Errorf("got {%q, `%s`}, but the map inspected has {%q, `%s`}", data, text, want.data, want.text)
		}
	})
	_, _, err := inspectEffect(kindtest.Unknown)
	if !errors.Is(err, store.ErrRecord) {
		t.Errorf("a kind without a row has the error %v", err)
	}
}
