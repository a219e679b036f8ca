package archive

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	"weensydb/internal/archive"
	"weensydb/internal/textio"
	"weensydb/store"
)

// shownValue is how many bytes of a value are listed.
const shownValue = 60

// A segmentRange is a sequence of segments that continue each other.
type segmentRange struct{ first, last uint64 }

// listChanges prints the changes of the keys with a prefix, and the flushes.
func listChanges(ctx context.Context, out io.Writer, d *archive.Database, span timeSpan, prefix string) error {
	var ranges []segmentRange
	var previous *archive.Header
	extensible := false // the last range may grow
	survey, err := d.Survey(ctx, func(h *archive.Header) {
		extensible = extensible && h.Follows(previous)
		previous = h
		overlaps := func(t archive.Times) bool { return t.Highest >= span.since && t.Lowest <= span.until }
		switch {
		case !slices.ContainsFunc(h.Shards, overlaps):
		case extensible:
			ranges[len(ranges)-1].last = h.Number
		default:
			ranges, extensible = append(ranges, segmentRange{h.Number, h.Number}), true
		}
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Database %s\n", d.Identity)
	printPeriods(out, survey)
	for _, r := range ranges {
		for segment, err := range d.Segments(ctx, r.first, r.last) {
			if err == nil {
				err = segment.Each(func(r archive.Record) error { return printChanges(out, r, span, []byte(prefix)) })
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func printChanges(out io.Writer, r archive.Record, span timeSpan, prefix []byte) error {
	record, err := store.ParseRecord(r.Data)
	if err != nil || !span.covers(record.Now) {
		return err
	}
	var note string
	if record.Effects[0].Kind == store.Promise {
		note = " (prepared; it takes effect only if its transaction commits)"
	}
	for i := range record.Effects {
		var change string
		switch e := &record.Effects[i]; {
		case e.Kind == store.FlushIt && r.Shard == 0:
			change = "FLUSH"
		case e.Kind == store.FlushIt:
			change = fmt.Sprint("FLUSH on shard ", r.Shard)
		case !bytes.HasPrefix(e.Key, prefix):
			continue
		case e.Kind == store.Remove:
			change = "DELETE " + textio.Name(string(e.Key))
		case e.Kind == store.Retime:
			change = fmt.Sprintf("TOUCH %s until %s", textio.Name(string(e.Key)), archive.TimeText(e.Item.Expiry))
		case e.Kind == store.Put:
			value := e.AppendValue(nil)
			change = fmt.Sprintf("PUT %s %q", textio.Name(string(e.Key)), value[:min(len(value), shownValue)])
			if len(value) > shownValue {
				change += fmt.Sprintf("... (%d bytes)", len(value))
			}
		default:
			continue
		}
		if _, err := fmt.Fprintf(out, "%s %d %s%s\n", archive.TimeText(record.Now), r.Position, change, note); err != nil {
			return err
		}
	}
	return nil
}
