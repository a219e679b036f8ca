package archive

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"weensydb/internal/archive"
	"weensydb/internal/base/textio"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
)

// shownValue is how many bytes of a value are listed.
const shownValue = 60

// listChanges prints the changes of the keys with a prefix, and the flushes.
func listChanges(ctx context.Context, out io.Writer, d *archive.Database, span timeSpan, prefix string) error {
	l := &listing{database: d, span: span, prefix: []byte(prefix), limit: linesPerPass}
	survey, err := d.Survey(ctx, l.addHeader)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Database %s\n", d.Identity)
	printPeriods(out, survey)
	return l.print(ctx, out)
}

// describeChanges passes the time of a record and the line of each selected change to visit.
func describeChanges(r archive.Record, span timeSpan, prefix []byte, visit func(time int64, line string)) error {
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
		case recordkind.Table[e.Kind].Subject == recordkind.OneItem && !bytes.HasPrefix(e.Key, prefix):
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
			if err := recordkind.Skip(recordkind.Listing, e.Kind); err != nil {
				return err
			}
			continue
		}
		visit(record.Now, fmt.Sprintf("%s %d %s%s\n", archive.TimeText(record.Now), r.Position, change, note))
	}
	return nil
}
