package migrate

import (
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"weensydb/internal/base/unixtime"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
)

// DumpedEffect is the JSON form of one effect of a log record.
type DumpedEffect struct {
	Kind      string  `json:"kind"`
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
	At        string  `json:"at,omitempty"` // of retime, clock_reset and flush_at; missing: no flush will happen
	*dumpedItem
	*dumpedLock
}

// dumpedLock is what an effect does to a lock or a mailbox.
type dumpedLock struct {
	Names           []string `json:"names,omitempty"`
	NamesBase64     [][]byte `json:"names_base64,omitempty"`
	Number          uint64   `json:"number,omitempty"` // the fence or the message; missing: the position
	TTL             int64    `json:"ttl_ms,omitempty"`
	Until           string   `json:"until,omitempty"` // the end of a delay, whose length is TTL
	Place           uint64   `json:"place,omitempty"`
	Deliveries      uint32   `json:"deliveries,omitempty"`
	RequestID       string   `json:"request_id,omitempty"`
	RequestIDBase64 []byte   `json:"request_id_base64,omitempty"`
	Body            *string  `json:"body,omitempty"`
	BodyBase64      []byte   `json:"body_base64,omitempty"`
}

// dumpedItem is what a put leaves.
type dumpedItem struct {
	Flags       uint32  `json:"flags"`
	Expiry      string  `json:"expiry,omitempty"` // missing: never
	ID          uint64  `json:"id"`
	CAS         uint64  `json:"cas"`
	Stale       bool    `json:"stale,omitempty"`
	Won         bool    `json:"won,omitempty"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
}

// DumpedAll converts the effects of the record at a log position to their JSON form.
func DumpedAll(effects []store.Effect, position uint64) (all []DumpedEffect) {
	for i := range effects {
		all = append(all, dumped(&effects[i], position))
	}
	return all
}

func dumped(e *store.Effect, position uint64) DumpedEffect {
	row := &recordkind.Table[e.Kind]
	d := DumpedEffect{Kind: row.Name}
	if e.Lock != nil {
		l := e.Lock
		d.dumpedLock = &dumpedLock{Names: l.Names, Number: l.Number, TTL: l.TTL, RequestID: l.ID}
		d.Place, d.Deliveries = l.Place, l.Deliveries
		if l.Until != 0 {
			d.Until = TimeText(l.Until)
		}
		if !isText([]byte(strings.Join(l.Names, " "))) {
			d.Names = nil
			for _, name := range l.Names {
				d.NamesBase64 = append(d.NamesBase64, []byte(name))
			}
		}
		if !isText([]byte(l.ID)) {
			d.RequestID, d.RequestIDBase64 = "", []byte(l.ID)
		}
		if l.Body != nil {
			d.Body, d.BodyBase64 = TextOrBytes(l.Body)
		}
		return d
	}
	if e.NamesOwners() {
		return DumpedEffect{Kind: "owners"}
	}
	if row.Fields&(recordkind.Item|recordkind.Key) != 0 {
		d.Key, d.KeyBase64 = TextOrBytes(e.Key)
	}
	if row.Fields == recordkind.Item {
		d.dumpedItem = dumpedPut(e, position)
	}
	if row.Fields&recordkind.Expiry != 0 && e.Item.Expiry != store.Never {
		d.At = TimeText(e.Item.Expiry)
	}
	return d
}

func dumpedPut(e *store.Effect, position uint64) *dumpedItem {
	it := &dumpedItem{Flags: e.Item.Flags, ID: e.Item.ID, CAS: e.Item.CAS, Stale: e.Item.Stale, Won: e.Item.Won}
	if e.FreshCAS {
		it.CAS = position
	}
	if e.Item.Expiry != store.Never {
		it.Expiry = TimeText(e.Item.Expiry)
	}
	it.Value, it.ValueBase64 = TextOrBytes(e.AppendValue(nil))
	return it
}

// TextOrBytes returns b as a string if it is readable text, and otherwise as bytes,
// which JSON encodes in base64.
func TextOrBytes(b []byte) (*string, []byte) {
	if !isText(b) {
		return nil, b
	}
	text := string(b)
	return &text, nil
}

// isText reports whether b is UTF-8 without control characters other than tabs and line ends.
func isText(b []byte) bool {
	for i := 0; i < len(b); {
		if ' ' <= b[i] && b[i] <= '~' {
			i++
			continue
		}
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 || unicode.IsControl(r) && r != '\t' && r != '\n' && r != '\r' {
			return false
		}
		i += n
	}
	return true
}

// TimeText formats Unix milliseconds in RFC 3339, which ends with the year 9999.
func TimeText(ms int64) string {
	return time.UnixMilli(min(ms, unixtime.Max*1000+999)).UTC().Format("2006-01-02T15:04:05.000Z07:00")
}
