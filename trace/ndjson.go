package trace

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"weensydb/internal/base/textio"
)

// What Read takes, in bytes.
const (
	maxLine = 1 << 20
	maxText = 1 << 28
)

// maxError limits an error that quotes input, in bytes.
const maxError = 300

// Write writes a trace in its canonical form: JSON, the Header on the first line
// and an Event on each further one. The same trace gives the same bytes, which
// are safe within HTML.
func Write(w io.Writer, t Trace) error {
	if err := t.Check(); err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	buffered := bufio.NewWriter(w)
	lines := json.NewEncoder(buffered)
	if err := lines.Encode(t.Header); err != nil {
		return err
	}
	for _, e := range t.Events {
		if err := lines.Encode(e); err != nil {
			return err
		}
	}
	return buffered.Flush()
}

// Read reads what Write has written. An error names the line. A line may have
// 1 MiB and 10,000 levels of nesting, and all together 256 MiB. A byte order mark
// is ignored.
func Read(r io.Reader) (Trace, error) {
	limited := &io.LimitedReader{R: textio.NewReader(r), N: maxText}
	lines := bufio.NewScanner(limited)
	lines.Buffer(nil, maxLine)
	var t Trace
	var c checker
	number := 1
	for ; lines.Scan(); number++ {
		if err := t.readLine(lines.Bytes(), number, &c); err != nil {
			if short := textio.Excerpt(err.Error(), maxError); short != err.Error() {
				err = errors.New(short)
			}
			return Trace{}, fmt.Errorf("trace: line %d: %w", number, err)
		}
	}
	switch {
	case errors.Is(lines.Err(), bufio.ErrTooLong):
		return Trace{}, fmt.Errorf("trace: line %d: %w: the limit is %d bytes", number, lines.Err(), maxLine)
	case lines.Err() != nil:
		return Trace{}, fmt.Errorf("trace: line %d: %w", number, lines.Err())
	case limited.N == 0:
		return Trace{}, fmt.Errorf("trace: line %d: input is longer than %d bytes", number, maxText)
	case number == 1:
		return Trace{}, errors.New("trace: line 1: missing header")
	}
	return t, nil
}

func (t *Trace) readLine(line []byte, number int, c *checker) error {
	if number == 1 {
		if err := decode(line, &t.Header); err != nil {
			return err
		}
		return c.header(t.Header)
	}
	var state json.RawMessage
	e := Event{State: &state} // it stays as it is, to the byte
	if err := decode(line, &e); err != nil {
		return err
	}
	e.State = nil
	if len(state) > 0 {
		e.State = state
	}
	t.Events = append(t.Events, e)
	return c.event(e)
}

// decode takes one JSON value, all of whose fields it knows.
func decode(line []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return err
	}
	if _, err := d.Token(); err != io.EOF {
		return errors.New("unexpected data after the JSON object")
	}
	return nil
}
