package load

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// A Protocol is what a target speaks.
type Protocol string

// The protocols. Echo is that of a server which sends back what it gets: the
// least that any server has to do.
const (
	Weensy  Protocol = "weensy"
	Classic Protocol = "memcache"
	Meta    Protocol = "meta"
	Binary  Protocol = "binary"
	Redis   Protocol = "redis"
	Echo    Protocol = "echo"
)

// A reply is one of those that a target gives.
type reply uint8

const (
	stored reply = iota
	value        // a line, then the value
	end          // after the values of a get
	array        // before the values of a read or of a transaction
	opened       // a transaction
	queued       // in a transaction
	committed
	locked // and the fence
	unlocked
	scripted // a line of a step
	replies
)

// grammar is a protocol as far as a load needs it. In requests %k is the key, %l
// its length, %n the length of the value, %v the value, %c a count of words, %f a
// fence, and %G and %S are the headers of a binary get and set. Workloads add %K for the key of a
// counter, %r for an incompressible value, %j for a job, and %F for the length of %f, which is then a receipt.
// Retries add %u for a random ID, %L for the length of a job with its label, %t for the Unix time in ms, and
// %d and %e for the ends of a delay and of a lease that begin now.
type grammar struct {
	set          template
	get          template // of one key
	page         template // before the keys of a read of several; empty: it is one get for each
	each         template
	last         template
	begin        template
	commit       template
	lock, unlock template
	script       []step // if not nil, every operation consists of these
	greeting     greeting

	begins [replies]string // how the line of each reply begins
	length int             // of the words behind that, which one is the length of a value
	named  bool            // the first of these is the key
	miss   string          // the line instead of a value
	binary bool            // replies are frames, not lines
}

var grammars = map[Protocol]*grammar{
	Weensy: coordinated(grammar{
		set: parse("set %k %n\r\n%v"), get: parse("get %k\r\n"),
		begins: [replies]string{stored: "STORED #", value: "VALUE ", end: "END"},
		length: 1, named: true, miss: "END",
	}),
	Classic: coordinated(grammar{
		set: parse("set %k 0 0 %n\r\n%v\r\n"), get: parse("get %k\r\n"),
		page: parse("get"), each: parse(" %k"), last: parse("\r\n"),
		begins: [replies]string{stored: "STORED", value: "VALUE ", end: "END"},
		length: 2, named: true, miss: "END",
	}),
	Meta: coordinated(grammar{
		set: parse("ms %k %n\r\n%v\r\n"), get: parse("mg %k v\r\n"),
		begins: [replies]string{stored: "HD", value: "VA "},
		miss:   "EN",
	}),
	Binary: {set: parse("%S%k%v"), get: parse("%G%k"), binary: true},
	Redis: {
		set: parse("*3\r\n$3\r\nSET\r\n$%l\r\n%k\r\n$%n\r\n%v\r\n"), get: parse("*2\r\n$3\r\nGET\r\n$%l\r\n%k\r\n"),
		page: parse("*%c\r\n$4\r\nMGET\r\n"), each: parse("$%l\r\n%k\r\n"),
		begin: parse("*1\r\n$5\r\nMULTI\r\n"), commit: parse("*1\r\n$4\r\nEXEC\r\n"),
		begins: [replies]string{stored: "+OK", value: "$", array: "*", opened: "+OK", queued: "+QUEUED"},
		miss:   "$-1",
	},
	Echo: { // it has no sets
		get:    parse("VALUE %k %n\r\n%v\r\n"),
		begins: [replies]string{value: "VALUE "},
		length: 1, named: true,
	},
}

// coordinated adds WeensyDB's own words for transactions and locks, which are the
// same on both listeners.
func coordinated(g grammar) *grammar {
	g.begin, g.commit = parse("begin\r\n"), parse("commit\r\n")
	g.lock, g.unlock = parse("lock %k 10000\r\n"), parse("unlock %k %f\r\n")
	g.begins[opened], g.begins[queued], g.begins[committed] = "OK", "QUEUED", "COMMITTED #"
	g.begins[locked], g.begins[unlocked] = "LOCKED ", "UNLOCKED"
	return &g
}

// A template is the text of a request, cut behind each mark.
type template []part

type part struct {
	text string
	mark byte // 0: none, at the end
}

func parse(text string) (t template) {
	for text != "" {
		before, after, found := strings.Cut(text, "%")
		if !found {
			return append(t, part{text: before})
		}
		t = append(t, part{before, after[0]})
		text = after[1:]
	}
	return t
}

// request is what the marks of a template stand for.
type request struct {
	key                uint64
	keySize, valueSize int
	count              int
	fence              []byte
}

// append appends the text of a request.
func (t template) append(b []byte, r *request) []byte {
	for _, p := range t {
		b = append(b, p.text...)
		switch p.mark {
		case 'k':
			b = appendKey(b, r.key, r.keySize)
		case 'l':
			b = strconv.AppendInt(b, int64(r.keySize), 10)
		case 'n':
			b = strconv.AppendInt(b, int64(r.valueSize), 10)
		case 'v':
			b = appendValue(b, r.key, 0, r.valueSize)
		case 'c':
			b = strconv.AppendInt(b, int64(r.count), 10)
		case 'f':
			b = append(b, r.fence...)
		case 'F':
			b = strconv.AppendInt(b, int64(len(r.fence)), 10)
		case 'K':
			b = appendKey(b, r.key, r.keySize)
			b[len(b)-r.keySize] = 'c' // other loads leave values that are not numbers
		case 'r':
			b = appendNoise(b, r.key, 0, r.valueSize)
		case 'j':
			b = appendNoise(b, uint64(r.valueSize), 0, r.valueSize)
		case 'u':
			b = strconv.AppendInt(b, 1e17+rand.Int64N(9e17), 10) // idDigits; not seeded, since jobs outlive a run
		case 'L':
			b = strconv.AppendInt(b, int64(labelLength+r.valueSize), 10)
		case 't':
			b = strconv.AppendInt(b, time.Now().UnixMilli(), 10)
		case 'd':
			b = strconv.AppendInt(b, time.Now().UnixMilli()+retryDelay, 10)
		case 'e':
			b = strconv.AppendInt(b, time.Now().UnixMilli()+jobLease, 10)
		case 'G':
			b = appendHeader(b, opGet, 0, r)
		case 'S':
			b = appendHeader(b, opSet, 8, r) // flags and expiry
		}
	}
	return b
}

// trailer is what follows a value.
func (g *grammar) trailer() string {
	if g.binary {
		return ""
	}
	return lineEnd
}

// valueLength takes the length of a value from the line before it, and the key if
// the line has it.
func (g *grammar) valueLength(line []byte) (key []byte, length int, err error) {
	rest := line[len(g.begins[value]):]
	for i := range g.length {
		word, after, _ := bytes.Cut(rest, []byte(" "))
		if i == 0 {
			key = word
		}
		rest = after
	}
	word, _, _ := bytes.Cut(rest, []byte(" "))
	for _, c := range word {
		if c < '0' || c > '9' || length > maxValueSize {
			return nil, 0, fmt.Errorf("the server answered %.100q", line)
		}
		length = 10*length + int(c-'0')
	}
	return key, length, nil
}

// ErrUnsupported says that a server, or its protocol, does not know what a Config
// asks for.
var ErrUnsupported = errors.New("not supported by the server")

// can reports what of a Config the protocol has no words for.
func (g *grammar) can(c *Config) error {
	switch {
	case c.Locks && g.lock == nil:
		return fmt.Errorf("%w: locks", ErrUnsupported)
	case c.Transaction > 0 && g.begin == nil:
		return fmt.Errorf("%w: transactions", ErrUnsupported)
	}
	return nil
}
