package linear

import (
	"bufio"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// Transactions in the histories: what their clients ask, how it looks on the wire,
// and what the model says.

// ComposeTransaction makes a transaction of one to four requests from compose, which must
// be for one group and one listener. All that a transaction writes gets one CAS token, but
// the model wants a new one with each change: so each key is written once, and can be
// read after that.
func ComposeTransaction(rng *rand.Rand, compose func() Op) Op {
	var parts []Op
	var written [GroupSize]bool
	for range 1 + rng.IntN(4) {
		part := compose()
		if written[part.Key] || part.Verb == Exch && written[part.Other] {
			part = Op{Verb: Get, Dialect: part.Dialect, Group: part.Group, Key: part.Key, ShowToken: part.Dialect == Classic}
		}
		if !part.isRead() {
			written[part.Key] = true
		}
		if part.Verb == Exch {
			written[part.Other] = true
		}
		parts = append(parts, part)
	}
	return Op{Verb: Transact, Dialect: parts[0].Dialect, Group: parts[0].Group, Parts: &parts}
}

// isRead reports whether the request leaves the item as it was.
func (op Op) isRead() bool { return op.Verb == Get && !op.Touch && op.Create == 0 }

// Requests returns what op consists of: itself, or the requests of a transaction.
func (op Op) Requests() []Op {
	if op.Verb == Transact {
		return *op.Parts
	}
	return []Op{op}
}

// Replies yields each of the Requests with its part of got. A transaction that is not
// known to have committed yields nothing.
func (op Op) Replies(got Answer) iter.Seq2[Op, Answer] {
	return func(yield func(Op, Answer) bool) {
		if op.Verb != Transact {
			yield(op, got)
		} else if got.Parts != nil {
			for i, part := range *op.Parts {
				if !yield(part, (*got.Parts)[i]) {
					return
				}
			}
		}
	}
}

func (op Op) encodeTransaction() string {
	text := "begin\r\n"
	for _, part := range *op.Parts {
		text += part.Encode()
	}
	return text + "commit\r\n"
}

// readTransaction reads all that a transaction is answered, from OK to COMMITTED or
// ABORTED.
func (op Op) readTransaction(in *bufio.Reader) (got Answer, err error) {
	for i := range 1 + len(*op.Parts) {
		want := "QUEUED"
		if i == 0 {
			want = "OK"
		}
		if err := expectLine(in, want); err != nil {
			return Answer{}, fmt.Errorf("%v: %w", op, err)
		}
	}
	if word, err := in.Peek(len("ABORTED")); err != nil {
		return Answer{}, err
	} else if string(word) == "ABORTED" {
		return op.readAborted(in)
	}
	parts := make([]Answer, len(*op.Parts))
	for i, part := range *op.Parts {
		if parts[i], err = part.ReadAnswer(in); err != nil {
			return Answer{}, err
		}
	}
	line, err := ReadLine(in)
	if err != nil {
		return Answer{}, err
	}
	digits, ok := strings.CutPrefix(line, "COMMITTED #")
	number, err := parseNumber(digits, 64)
	if !ok || err != nil {
		return Answer{}, fmt.Errorf("%v: %w: %q for COMMITTED", op, ErrUnexpected, line)
	}
	return Answer{Parts: &parts, Number: number}, nil
}

// readAborted is "ABORTED N REASON", where the reason is a reply of request N.
func (op Op) readAborted(in *bufio.Reader) (Answer, error) {
	line, err := ReadLine(in)
	if err != nil {
		return Answer{}, err
	}
	words := strings.SplitN(line, " ", 3)
	failed, err := strconv.Atoi(words[1])
	if err != nil || len(words) < 3 || failed < 1 || failed > len(*op.Parts) {
		return Answer{}, fmt.Errorf("%v: %w: %q", op, ErrUnexpected, line)
	}
	got, err := (*op.Parts)[failed-1].ReadAnswer(bufio.NewReader(strings.NewReader(words[2] + "\r\n")))
	return Answer{Status: got.Status, Failed: failed}, err
}

// explainTransaction is explain for a transaction: its requests one after the other,
// or nothing if one fails.
func (s Group) explainTransaction(parts []Op, got Answer) (bool, Group) {
	next := s
	for i, op := range parts {
		_, want, _, _ := next.step(op)
		if want != Done && (want != NotFound || op.Verb != Get) {
			return got.Unknown || got.Failed == i+1 && got.Status == want, s
		}
		part := Answer{Unknown: true}
		if got.Parts != nil {
			part = (*got.Parts)[i]
		}
		ok := false
		if ok, next = next.explain(op, part); !ok {
			return false, s
		}
	}
	return got.Failed == 0, next
}

func (op Op) sharesKey(other Op) bool {
	return op.Group == other.Group && slices.ContainsFunc(op.Requests(), func(a Op) bool {
		return slices.ContainsFunc(other.Requests(), func(b Op) bool { return a.Key == b.Key })
	})
}

// checkNumbers wants the number of a transaction not to be smaller than that of one
// that was over before it began.
func checkNumbers(entries []porcupine.Operation, sharded bool) error {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e porcupine.Operation) bool { return e.Output.(Answer).Parts == nil })
	for _, before := range entries {
		for _, after := range entries {
			n, m := before.Output.(Answer).Number, after.Output.(Answer).Number
			if before.Return < after.Call && m > 0 && n > m && (!sharded || before.Input.(Op).sharesKey(after.Input.(Op))) {
				return fmt.Errorf("a transaction was committed as #%d, and one after it as #%d", n, m)
			}
		}
	}
	return nil
}
