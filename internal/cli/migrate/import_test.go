package migrate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
)

func TestExptime(t *testing.T) {
	const now = 1_800_000_000_500 // Unix ms
	for _, c := range []struct {
		expiry        int64
		want          int64
		expired, late bool
	}{
		{expiry: 0, want: 0},
		{expiry: now, expired: true},
		{expiry: now - 1, expired: true},
		{expiry: now + 1, want: 1_800_000_001},
		{expiry: now + 500, want: 1_800_000_001},
		{expiry: now + 501, want: 1_800_000_002},
		{expiry: math.MaxInt32 * 1000, want: math.MaxInt32},
		{expiry: math.MaxInt32*1000 + 1, want: math.MaxInt32, late: true},
	} {
		it := movedItem{expiry: c.expiry}
		if got, expired, late := it.exptime(now, math.MaxInt32); expired != c.expired || late != c.late || !expired && got != c.want {
			t.Errorf("%+v: %d %v %v", c, got, expired, late)
		}
	}
}

// FuzzItemLine: no line makes parseItemLine panic, and what it accepts comes back as
// it was.
func FuzzItemLine(f *testing.F) {
	f.Add([]byte(`{"key":"k","flags":7,"expiry":"2026-01-01T00:00:00.001Z","id":1,"cas":9,"stale":true,"won":true,"value":"v"}`))
	f.Add([]byte(`{"key_base64":"AA==","value_base64":""}`))
	f.Fuzz(func(t *testing.T, line []byte) {
		it, err := parseItemLine(line)
		if err != nil {
			return
		}
		l := itemLine{dumpedItem: dumpedItem{Flags: it.flags, CAS: it.cas, Stale: it.stale, Won: it.won}}
		l.Key, l.KeyBase64 = TextOrBytes(it.key)
		l.Value, l.ValueBase64 = TextOrBytes(it.value)
		again, err := json.Marshal(l)
		if err != nil {
			t.Fatal(err)
		}
		back, err := parseItemLine(again)
		back.expiry = it.expiry
		if err != nil || !bytes.Equal(back.key, it.key) || !bytes.Equal(back.value, it.value) || back.flags != it.flags || back.cas != it.cas {
			t.Errorf("%q: %q: %v", line, again, err)
		}
	})
}

func TestItemLineIsStrict(t *testing.T) {
	for fields, want := range map[string]string{
		`"value":"","expiry":"2030-01-01 12:00:00.5+0100"`: "<nil>",
		`"value":"","expiry":"2030-01-01T12:00:00"`:        "invalid expiry",
		`"value":"","flags":"7"`:                           `"flags" must be an unsigned`,
		`"value":"\ud83d"`:                                 "invalid surrogate",
		`"value":"\ude00\ud83d"`:                           "invalid surrogate",
		`"value":"a","value":"b"`:                          "duplicate object member name near byte 2",
		`"value":"a","\u004bey":"b"`:                       "duplicate object member",
		`"value_base64":"YW\nFh"`:                          "<nil>",
		`"value":"\ud83d\ude00 \\ud83d \"key\":"`:          "<nil>",
	} {
		if _, err := parseItemLine([]byte(`{"key":"k",` + fields + "}")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", fields, err, want)
		}
	}
}
