package coordinate

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"weensydb/client"
	"weensydb/internal/base/textio"
	"weensydb/internal/base/unixtime"
	"weensydb/internal/cli/listing"
)

// An eventWriter prints events as text or as JSON lines.
type eventWriter struct {
	out     *bufio.Writer
	encoder *json.Encoder // nil for text
}

func newEventWriter(out io.Writer, asJSON bool) *eventWriter {
	w := &eventWriter{out: bufio.NewWriter(out)}
	if asJSON {
		w.encoder = textio.NewJSONEncoder(w.out)
	}
	return w
}

// print writes and flushes one event. A listed item has no position, because a watch cannot be
// resumed from the middle of a list.
func (w *eventWriter) print(position *uint64, changes []client.Change) error {
	if w.encoder == nil {
		w.printText(position, changes)
		return w.out.Flush()
	}
	event := eventEntry{Position: position, Changes: make([]changeEntry, len(changes))}
	for i, c := range changes {
		event.Changes[i] = newChangeEntry(c)
	}
	if err := w.encoder.Encode(event); err != nil {
		return err
	}
	return w.out.Flush()
}

func (w *eventWriter) printText(position *uint64, changes []client.Change) {
	at := "-"
	if position != nil {
		at = strconv.FormatUint(*position, 10)
	}
	if len(changes) == 0 {
		fmt.Fprintln(w.out, at, "PROGRESS")
	}
	for _, c := range changes {
		switch key := textio.Name(c.Item.Key); c.Kind {
		case client.Stored:
			fmt.Fprintln(w.out, at, "PUT", key, strconv.QuoteToGraphic(string(c.Item.Value)))
		case client.Deleted:
			fmt.Fprintln(w.out, at, "DELETE", key)
		case client.Flushed:
			fmt.Fprintln(w.out, at, "FLUSH")
		}
	}
}

// An eventEntry is the JSON form of an event.
type eventEntry struct {
	Position *uint64       `json:"position,omitempty"`
	Changes  []changeEntry `json:"changes"`
}

type changeEntry struct {
	Kind string `json:"kind"`
	listing.Key
	Value       *string   `json:"value,omitempty"`
	ValueBase64 []byte    `json:"value_base64,omitempty"`
	Flags       *uint32   `json:"flags,omitempty"`
	Expiry      time.Time `json:"expiry,omitzero"`
	CAS         *uint64   `json:"cas,omitempty"`
}

func newChangeEntry(c client.Change) changeEntry {
	switch c.Kind {
	case client.Flushed:
		return changeEntry{Kind: "flush"}
	case client.Deleted:
		return changeEntry{Kind: "delete", Key: listing.KeyOf(c.Item.Key)}
	}
	if c.Item.Expiry.Unix() > unixtime.Max { // the JSON encoder would fail
		c.Item.Expiry = time.Unix(unixtime.Max, 0)
	}
	value := listing.KeyOf(string(c.Item.Value))
	return changeEntry{
		Kind: "put", Key: listing.KeyOf(c.Item.Key), Value: value.Text, ValueBase64: value.Base64,
		Flags: &c.Item.Flags, Expiry: c.Item.Expiry.UTC(), CAS: &c.Item.CAS,
	}
}
