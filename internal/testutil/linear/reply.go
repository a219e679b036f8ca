package linear

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// statuses are the replies of one word in all dialects.
var statuses = map[string]Status{
	"STORED": Done, "DELETED": Done, "TOUCHED": Done, "EXCHANGED": Done, "OK": Done, "HD": Done,
	"NOT_FOUND": NotFound, "NF": NotFound, "EN": NotFound, "END": NotFound,
	"NOT_STORED": NotStored, "NS": NotStored,
	"EXISTS": Exists, "EX": Exists,
	"CLIENT_ERROR cannot increment or decrement non-numeric value": NotNumber,
}

// ErrUnexpected is a reply that the request cannot have. A crash does not excuse it.
var ErrUnexpected = errors.New("unexpected reply")

// ReadLine reads a line and drops its end.
func ReadLine(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	return strings.TrimSuffix(line, "\r\n"), err
}

// expectLine reads a line that must be want.
func expectLine(in *bufio.Reader, want string) error {
	line, err := ReadLine(in)
	if err == nil && line != want {
		err = fmt.Errorf("%w: %q for %s", ErrUnexpected, line, want)
	}
	return err
}

// ReadAnswer reads the reply of op. An error is ErrUnexpected or that of the connection;
// after either, the stream cannot be used any more.
func (op Op) ReadAnswer(in *bufio.Reader) (Answer, error) {
	if op.Verb == Transact {
		return op.readTransaction(in)
	}
	line, err := ReadLine(in)
	if err != nil {
		return Answer{}, err
	}
	if status, ok := statuses[line]; ok && op.Dialect != Meta || status == NotNumber {
		return Answer{Status: status}, nil
	}
	words := strings.Fields(line)
	if len(words) == 0 {
		return Answer{}, fmt.Errorf("%w: an empty line", ErrUnexpected)
	}
	var got Answer
	switch {
	case op.Dialect == Meta:
		got, err = op.readMeta(words, in)
	case words[0] == "VALUE" && op.Verb == Get:
		got, err = op.readValue(words, in)
	case op.Dialect == Classic && op.Verb == Count:
		got.Value = &line
		_, err = parseNumber(line, 64)
	case op.Dialect == Weensy:
		got, err = op.readIDs(words)
	default:
		err = ErrUnexpected
	}
	if err != nil {
		return Answer{}, fmt.Errorf("%v: %w: %q", op, err, line)
	}
	return got, nil
}

// readIDs is a reply such as "STORED #7" or "EXCHANGED #7 #8".
func (op Op) readIDs(words []string) (got Answer, err error) {
	if got.Status = statuses[words[0]]; got.Status != Done || words[0] == "OK" {
		return Answer{}, ErrUnexpected
	}
	ids := make([]uint64, len(words)-1)
	for i, word := range words[1:] {
		if ids[i], err = parseID(word); err != nil {
			return Answer{}, err
		}
	}
	switch {
	case op.Verb == Exch && len(ids) == 2:
		got.ID, got.OtherID = ids[0], ids[1]
	case op.Verb != Exch && len(ids) == 1:
		got.ID = ids[0]
	default:
		return Answer{}, ErrUnexpected
	}
	return got, nil
}

func parseID(word string) (uint64, error) {
	digits, ok := strings.CutPrefix(word, "#")
	if !ok {
		return 0, ErrUnexpected
	}
	return parseOpaque(digits)
}

// parseOpaque parses an ID or a CAS token, which is never 0.
func parseOpaque(digits string) (uint64, error) {
	n, err := parseNumber(digits, 64)
	if n == 0 {
		return 0, ErrUnexpected
	}
	return n, err
}

func parseNumber(digits string, bits int) (uint64, error) {
	n, err := strconv.ParseUint(digits, 10, bits)
	if err != nil {
		return 0, ErrUnexpected
	}
	return n, nil
}

// parseTTL parses the seconds of the meta flag t; see LongTTL.
func parseTTL(word string) (*int64, error) {
	if word == "-1" {
		return new(int64(0)), nil
	}
	n, err := parseNumber(word, 63)
	if n >= LongTTL/2 {
		n = (n + LongTTL/2) / LongTTL * LongTTL
	}
	return new(int64(n)), err
}

// readValue is the rest of a VALUE reply, up to END.
func (op Op) readValue(words []string, in *bufio.Reader) (got Answer, err error) {
	want := 4
	if op.ShowToken {
		want = 5
	}
	if len(words) != want || words[1] != op.KeyName() {
		return Answer{}, ErrUnexpected
	}
	length := words[3]
	if op.Dialect == Weensy {
		length = words[2]
		if got.ID, err = parseID(words[3]); err != nil {
			return Answer{}, err
		}
	} else if got.Flags, err = parseFlags(words[2]); err != nil {
		return Answer{}, err
	}
	if op.ShowToken {
		if got.Token, err = parseOpaque(words[4]); err != nil {
			return Answer{}, err
		}
	}
	if got.Value, err = readBody(length, in); err != nil {
		return Answer{}, err
	}
	return got, expectLine(in, "END")
}

// readMeta is a meta reply: status, size for VA, flags.
func (op Op) readMeta(words []string, in *bufio.Reader) (got Answer, err error) {
	flags := words[1:]
	size := ""
	if words[0] == "VA" && len(words) > 1 {
		size, flags = words[1], words[2:]
	} else if status, ok := statuses[words[0]]; ok && len(words[0]) == 2 {
		got.Status = status
	} else {
		return Answer{}, ErrUnexpected
	}
	marks := ""
	for _, flag := range flags {
		switch flag[0] {
		case 'W', 'X', 'Z':
			marks += flag
		case 'k':
			if flag[1:] != op.KeyName() {
				err = ErrUnexpected
			}
		case 'c':
			if got.Status == Done {
				got.Token, err = parseOpaque(flag[1:])
			}
		case 'f':
			got.Flags, err = parseFlags(flag[1:])
		case 't':
			got.TTL, err = parseTTL(flag[1:])
		default:
			err = ErrUnexpected
		}
		if err != nil {
			return Answer{}, err
		}
	}
	if op.Verb == Get && got.Status == Done {
		got.Marks = &marks
	}
	if size != "" {
		got.Value, err = readBody(size, in)
	}
	return got, err
}

func parseFlags(word string) (*uint32, error) {
	flags, err := parseNumber(word, 32)
	return new(uint32(flags)), err
}

// readBody reads a value of the stated length and the line end after it.
func readBody(length string, in *bufio.Reader) (*string, error) {
	n, err := parseNumber(length, 20)
	if err != nil {
		return nil, err
	}
	body := make([]byte, n+2)
	if _, err := io.ReadFull(in, body); err != nil {
		return nil, err
	}
	value, ok := strings.CutSuffix(string(body), "\r\n")
	if !ok {
		return nil, fmt.Errorf("%w: no line end after a value", ErrUnexpected)
	}
	return new(brief(value)), nil
}
