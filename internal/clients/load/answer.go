package load

import (
	"bytes"
	"fmt"
	"strconv"
)

// take takes what has come on a connection: lines, and the values after some.
func (w *worker) take(c *conn, in []byte) error {
	if len(c.in) > 0 {
		c.in = append(c.in, in...)
		in = c.in
	}
	for len(in) > 0 {
		if c.left > 0 {
			n := min(c.left, len(in))
			w.check(c, in[:n])
			in = in[n:]
			continue
		}
		if w.binary {
			n, err := w.answerFrame(c, in)
			if err != nil {
				return err
			}
			if in = in[n:]; n == 0 {
				break
			}
			continue
		}
		i := bytes.IndexByte(in, '\n')
		if i < 0 && len(in) > maxLine {
			return fmt.Errorf("the server answered %.100q: the line is too long", in)
		}
		if i < 0 {
			break
		}
		if err := w.answer(c, bytes.TrimSuffix(in[:i], []byte("\r"))); err != nil {
			return err
		}
		in = in[i+1:]
	}
	c.in = append(c.in[:0], in...)
	return nil
}

const maxLine = 4096 // bytes of a reply without its value

// answer takes a line, which is the reply that is awaited, an error in its place,
// or says that keys before it are missing.
func (w *worker) answer(c *conn, line []byte) error {
	for !c.idle() {
		a := &c.awaited[c.next]
		fits := hasPrefix(line, w.begins[a.reply])
		switch {
		case a.reply == scripted:
			return w.answerStep(c, line)
		case a.reply == value && string(line) == w.miss:
			w.tally.misses++
			w.got(c)
			if w.begins[end] != "" { // the line ends the get as well
				continue
			}
			return nil
		case a.reply == value && fits:
			key, length, err := w.valueLength(line)
			if err != nil {
				return err
			}
			if w.named && !w.isKey(key, a.key) {
				w.tally.misses++
				w.got(c)
				continue
			}
			w.expectValue(c, length)
			return nil
		case a.reply == locked && fits:
			w.release(c, line)
			return nil
		case a.reply == locked && string(line) == "BUSY":
			w.tally.misses++
			w.got(c)
			return nil
		case a.reply == array && fits && !isNumber(line[1:], a.key):
			return w.refused(c, line)
		case fits:
			w.got(c)
			return nil
		case hasPrefix(line, w.begins[value]):
			return fmt.Errorf("the server sent an unrequested value: %.100q", line)
		default:
			return w.refused(c, line)
		}
	}
	return fmt.Errorf("the server sent an unsolicited reply: %.100q", line)
}

const lineEnd = "\r\n"

func hasPrefix(line []byte, with string) bool {
	return len(line) >= len(with) && string(line[:len(with)]) == with
}

// expectValue makes the next bytes the value of the awaited key.
func (w *worker) expectValue(c *conn, length int) {
	if length != w.values.draw(c.awaited[c.next].key) {
		w.fail(c, "wrong value length")
	}
	if c.size, c.left = length, length+len(w.trailer()); c.left == 0 {
		w.got(c)
	}
}

// check holds what came of a value, and of the line end after it, against what
// was set.
func (w *worker) check(c *conn, part []byte) {
	at := c.size + len(w.trailer()) - c.left
	body := part[:min(len(part), max(0, c.size-at))]
	var same bool
	same, w.room = isPart(w.content, body, c.awaited[c.next].key, at, w.room)
	at += len(body)
	if rest := part[len(body):]; !same || len(rest) > 0 && lineEnd[at-c.size:][:len(rest)] != string(rest) {
		w.fail(c, "wrong value")
	}
	if c.left -= len(part); c.left == 0 {
		w.got(c)
	}
}

// isKey reports whether text is a key.
func (w *worker) isKey(text []byte, key uint64) bool {
	w.room = appendKey(w.room[:0], key, w.keySizes.draw(key))
	return bytes.Equal(text, w.room)
}

// isNumber reports whether text is n.
func isNumber(text []byte, n uint64) bool {
	var room [20]byte
	return bytes.Equal(text, strconv.AppendUint(room[:0], n, 10))
}

// got goes on to the next reply, and ends the operation if this was its last.
func (w *worker) got(c *conn) {
	a := c.awaited[c.next]
	c.next++
	hasNextStep := int(a.step)+1 < len(w.script)
	switch {
	case a.ends && hasNextStep && !c.failed:
		w.askStep(c, w.stepAfter(c, a.step), a.due)
	case a.ends:
		w.tally.add(w.now-a.due, c.failed)
		c.failed = false
	}
}

// refused counts an error, which is in the place of one reply or more. A server
// that does not know what it is asked for at all is not asked again.
func (w *worker) refused(c *conn, line []byte) error {
	a := &c.awaited[c.next]
	if what := map[reply]string{opened: "transactions", locked: "locks"}[a.reply]; what != "" && string(line) == "ERROR" {
		return fmt.Errorf("%w: %s", ErrUnsupported, what)
	}
	w.fail(c, string(line))
	c.next += int(a.skip)
	w.got(c)
	return nil
}

// fail counts a failure, whose operation will end as one that has failed.
func (w *worker) fail(c *conn, text string) {
	c.failed = true
	w.tally.fail(text)
}

// release gives back the lock that the server has just given.
func (w *worker) release(c *conn, line []byte) {
	a := c.awaited[c.next]
	c.next++
	fence, _, _ := bytes.Cut(line[len(w.begins[locked]):], []byte(" "))
	r := w.request(a.key)
	r.fence = fence
	w.out = w.unlock.append(w.out, &r)
	c.awaited = append(c.awaited, awaited{reply: unlocked, key: a.key, due: a.due, ends: true})
}
