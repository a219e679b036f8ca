package crash_test

import (
	"bufio"
	"fmt"
	"strconv"
	"strings"
)

// Transactions in the histories: what their clients ask, how it looks on the wire,
// and what the model says.

// composeTransaction makes up one to four requests on the client's group. All that
// a transaction writes gets one CAS token, but the model wants a new one with each
// change: so each key is written once, and can be read after that.
func (c *client) composeTransaction() operation {
	op := operation{verb: askTransact, onWeensy: c.chance(40), group: c.group}
	var parts []operation
	var written [groupSize]bool
	for range 1 + c.rng.IntN(4) {
		part := c.composeSingle(op.onWeensy)
		if written[part.key] || part.verb == askExch && written[part.other] {
			part = operation{verb: askGet, onWeensy: op.onWeensy, group: c.group, key: part.key}
		}
		written[part.key] = written[part.key] || part.verb != askGet
		if part.verb == askExch {
			written[part.other] = true
		}
		parts = append(parts, part)
	}
	op.parts = &parts
	return op
}

// single calls f for op and its answer, or, of a transaction that was committed, for
// each request and its own.
func (op operation) single(got answer, f func(operation, answer) error) error {
	switch {
	case op.verb != askTransact:
		return f(op, got)
	case got.parts == nil:
		return nil
	}
	for i, part := range *op.parts {
		if err := f(part, (*got.parts)[i]); err != nil {
			return err
		}
	}
	return nil
}

func (op operation) encodeTransaction() string {
	text := "begin\r\n"
	for _, part := range *op.parts {
		text += part.encode()
	}
	return text + "commit\r\n"
}

// readTransaction reads all that a transaction is answered, from OK to COMMITTED or
// ABORTED.
func (op operation) readTransaction(in *bufio.Reader) (got answer, err error) {
	for i := range 1 + len(*op.parts) {
		line, err := readLine(in)
		if err != nil {
			return answer{}, err
		}
		if line != "QUEUED" && (line != "OK" || i > 0) {
			return answer{}, fmt.Errorf("%v: %w: %q", op, errUnexpected, line)
		}
	}
	if word, err := in.Peek(len("ABORTED")); err != nil {
		return answer{}, err
	} else if string(word) == "ABORTED" {
		return op.readAborted(in)
	}
	parts := make([]answer, len(*op.parts))
	for i, part := range *op.parts {
		if parts[i], err = part.readAnswer(in); err != nil {
			return answer{}, err
		}
	}
	line, err := readLine(in)
	if err == nil && !strings.HasPrefix(line, "COMMITTED #") {
		err = fmt.Errorf("%v: %w: %q", op, errUnexpected, line)
	}
	return answer{parts: &parts}, err
}

// readAborted is "ABORTED N REASON", where the reason is a reply of request N.
func (op operation) readAborted(in *bufio.Reader) (answer, error) {
	line, err := readLine(in)
	if err != nil {
		return answer{}, err
	}
	words := strings.SplitN(line, " ", 3)
	failed, err := strconv.Atoi(words[1])
	if err != nil || len(words) < 3 || failed < 1 || failed > len(*op.parts) {
		return answer{}, fmt.Errorf("%v: %w: %q", op, errUnexpected, line)
	}
	got, err := (*op.parts)[failed-1].readAnswer(bufio.NewReader(strings.NewReader(words[2] + "\r\n")))
	return answer{status: got.status, failed: failed}, err
}

// explainTransaction is explain for a transaction: all of its requests one after the
// other, or none.
func (s groupState) explainTransaction(parts []operation, got answer) []groupState {
	next := s
	for i, op := range parts {
		after, want := next.step(op)
		switch {
		case want != isDone && (want != isNotFound || op.verb != askGet):
			if got.unknown || got.failed == i+1 && got.status == want {
				return []groupState{s}
			}
			return nil
		case got.parts == nil:
			next = after
			continue
		}
		states := next.explain(op, (*got.parts)[i])
		if len(states) == 0 {
			return nil
		}
		next = states[0]
	}
	switch {
	case got.unknown:
		return []groupState{s, next}
	case got.failed > 0:
		return nil
	}
	return []groupState{next}
}
