package migrate

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/storage/lock"
)

// ImportLines stores the items of an export, one JSON object per line, through conn, and then its messages if the
// options select them.
func ImportLines(source io.Reader, conn *remote.Client, t *Tally, newMessageBar func() Progress) error {
	addr, security, timeout := conn.Addr, conn.Security, conn.Timeout
	in := textio.NewLineReader(source, minItemLine)
	in.Raise = func() int { return itemLineLimit(addr, security, timeout) }
	t.export = true
	return importAll(conn, t, newMessageBar, func(to *importer) error { return to.lines(in) }, (*backlog).identify)
}

// Limits of an import file.
const (
	minItemLine = 8 << 20 // bytes of a line that are always accepted
	maxSkipped  = 1 << 30 // bytes of an oversized line that are read to find the next one
	maxNonItems = 1000    // invalid lines before the first item; more mean the wrong file
)

// itemLineLimit is the longest line of an item that the server can store, or 0 if the
// server does not say.
func itemLineLimit(addr string, security remote.Security, timeout time.Duration) int {
	c, err := dial(addr, security, timeout)
	if err != nil {
		return 0
	}
	defer c.Close()
	size, _ := statistic(c, "settings", "item_size_max")
	return int(min(min(size, remote.MaxValue)*int64(len(`\u0000`))+4<<10, math.MaxInt32))
}

// lines puts the items of lines until there are no more.
func (i *importer) lines(in *textio.LineReader) error {
	var scanner itemScanner
	var damaged int64 // the first line that may have been a message
	for invalid, recognized := 0, false; recognized || invalid <= maxNonItems; {
		line, err := in.Next()
		line = bytes.TrimSpace(bytes.TrimPrefix(line, []byte(textio.BOM)))
		name := itemName{line: in.Number}
		if limit, ok := err.(textio.LimitError); ok && textio.IsObject(line) {
			if err = in.Skip(maxSkipped); err == nil {
				i.tally.refuse(name, "too large: "+limit.Error())
				if bytes.Contains(line, []byte(`"kind":"message"`)) {
					damaged = cmp.Or(damaged, name.line)
				}
				continue
			}
		}
		switch {
		case err == io.EOF && damaged != 0 && i.backlog != nil && len(i.backlog.boxes) > 0:
			// A corrected file would count as another one, whose messages would all be sent again.
			return exit.Refused("no message was imported, because line %d is invalid; correct or delete it, and run the import again", damaged)
		case err == io.EOF:
			return nil
		case err != nil:
			return fmt.Errorf("%v: %w", name, err)
		case len(line) == 0:
			continue
		}
		it, err := scanner.parse(line)
		name.key = string(it.key)
		var message *lock.Effect
		isMessage := err == errMessageLine
		if isMessage {
			message, err = parseMessageLine(line)
		}
		// The output of inspect may start with any number of locks and messages.
		recognized = recognized || err == nil || bytes.HasPrefix(line, []byte(`{"position":`))
		switch {
		case err != nil:
			i.tally.misread(name, err)
			invalid++
			if isMessage || !hasKey(line) {
				damaged = cmp.Or(damaged, name.line)
			}
			continue
		case message != nil:
			err = i.message(message.Number, message)
		default:
			err = i.put(&it, name)
		}
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("no item in the first %d lines: expected one JSON object per line, as export writes", maxNonItems)
}
