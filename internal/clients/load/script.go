package load

import (
	"bytes"
	"fmt"
)

// A step is one round trip of an operation. The next step is sent when all its lines have arrived.
type step struct {
	request  template
	lines    []pattern
	separate bool // each line answers its own command, so an error replaces only one

	empty string                     // if set, the line that replaces the reply when no job is ready
	next  func(deliveries int) uint8 // chooses the next step; nil: the following one
}

// A pattern describes a line of a reply: literal text, and what follows it.
type pattern struct {
	text string
	rest field
}

type field uint8

const (
	nothing       field = iota
	positive            // a number above 0
	boolean             // 0 or 1
	entryID             // of a Redis stream; it is the receipt
	body                // the length of a job, which follows the line
	message             // like body, then " #" and the receipt
	claimed             // like message, then the deliveries and the age
	labeledLength       // the length of a job with its label
	label               // the receipt, which begins with the deliveries; the job follows the line
)

// askStep writes step i of an operation to w.out, and awaits its reply.
func (w *worker) askStep(c *conn, i uint8, due int64) {
	s := &w.script[i]
	r := request{fence: c.receipt, valueSize: c.size}
	if i == 0 {
		r = w.request(w.keys.draw())
	}
	w.out = s.request.append(w.out, &r)
	first := len(c.awaited)
	for line := range s.lines {
		c.awaited = append(c.awaited, awaited{reply: scripted, due: due, step: i, line: uint8(line)})
	}
	c.awaited[len(c.awaited)-1].ends = true
	if !s.separate {
		c.together(first)
	}
}

// stepAfter returns the step that follows step i, which must not be the last.
func (w *worker) stepAfter(c *conn, i uint8) uint8 {
	if next := w.script[i].next; next != nil {
		return next(c.deliveries)
	}
	return i + 1
}

// answerStep takes a line of the reply to a step.
func (w *worker) answerStep(c *conn, line []byte) error {
	a := c.awaited[c.next]
	s := &w.script[a.step]
	p := s.lines[a.line]
	switch {
	case hasPrefix(line, p.text) && w.takeField(c, p.rest, line[len(p.text):]):
		return nil
	case a.line == 0 && s.empty != "" && string(line) == s.empty:
		c.deliveries = 0
		c.next += int(a.skip)
		w.got(c)
		return nil
	case string(line) == "ERROR":
		return fmt.Errorf("%w: %s", ErrUnsupported, w.Workload)
	case a.line > 0 && !s.separate: // the end of the reply is unknown
		return fmt.Errorf("the server answered %.100q", line)
	}
	return w.refused(c, line)
}

// takeField reports whether text is a valid field, and if so, proceeds to what follows its line.
func (w *worker) takeField(c *conn, f field, text []byte) (valid bool) {
	switch f {
	case nothing:
		valid = len(text) == 0
	case positive:
		valid = isDigits(text) && text[0] != '0'
	case boolean:
		valid = string(text) == "0" || string(text) == "1"
	case entryID:
		valid = c.keepReceipt(text, "-")
	case body:
		return c.expectJob(text)
	case message:
		length, receipt, _ := bytes.Cut(text, []byte(" #"))
		return c.keepReceipt(receipt, " ") && c.expectJob(length)
	case claimed:
		return c.takeClaimed(text)
	case labeledLength:
		c.size, valid = parseLength(text)
		valid = valid && c.size >= labelLength
	case label:
		return c.takeLabel(text)
	}
	if valid {
		w.got(c)
	}
	return valid
}

// keepReceipt stores text for the next step, and reports whether it is two numbers around the separator.
func (c *conn) keepReceipt(text []byte, separator string) bool {
	c.receipt = append(c.receipt[:0], text...)
	first, second, _ := bytes.Cut(text, []byte(separator))
	return isDigits(first) && isDigits(second)
}

// expectJob makes the next bytes a job, if the length is valid. Any connection may have sent the job, so
// its content depends only on its length.
func (c *conn) expectJob(length []byte) bool {
	size, valid := parseLength(length)
	if valid {
		c.expectJobOf(size)
	}
	return valid
}

func (c *conn) expectJobOf(size int) {
	c.awaited[c.next].key = uint64(size)
	c.size, c.left = size, size+len(lineEnd)
}

func parseLength(text []byte) (size int, valid bool) {
	if !isDigits(text) {
		return 0, false
	}
	for _, digit := range text {
		size = 10*size + int(digit-'0')
		if size > maxValueSize+labelLength {
			return 0, false
		}
	}
	return size, true
}

func isDigits(text []byte) bool {
	for _, c := range text {
		if c < '0' || c > '9' {
			return false
		}
	}
	return len(text) > 0
}
