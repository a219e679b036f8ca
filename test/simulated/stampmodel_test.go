//go:build integration

package simulated

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A modelUser sends random pipelines on keys of its own, and predicts every reply. In a predicted line, the word c#N
// stands for the CAS token of version N, and t#N for a TTL of about N times ttlUnit.
type modelUser struct {
	conn     stampConn
	protocol modelProtocol
	keys     []string
	items    map[string]modelItem
	versions int
	tokens   map[int]string // by version, once a reply has shown them
}

// ttlUnit is in seconds, and far above any step of a clock.
const ttlUnit = 100_000

// A modelItem has the version 0 if it does not exist.
type modelItem struct {
	version    int
	value      string
	ttl        int
	stale, won bool
}

// A modelStep is a request with its result.
type modelStep struct {
	verb, key, value string
	ttl              int
	token            string     // of a cas
	other            string     // key of an exch
	second           *modelStep // of a get or gat with two keys
	quiet            bool

	found, ok, wins bool
	item            modelItem // afterwards
}

type modelProtocol struct {
	name     string
	verbs    []string
	encode   func(modelStep) (request string, replies []string)
	readLine func(*bufio.Reader) (string, error)
}

var commonVerbs = []string{"get", "get", "gat", "set", "add", "add", "replace", "append", "cas", "delete", "incr", "touch"}

var modelProtocols = []modelProtocol{
	{"text", append([]string{"exch", "two keys"}, commonVerbs...), encodeText, readTextLine},
	{"meta", append([]string{"invalidate", "invalidate", "vivify"}, commonVerbs...), encodeMeta, readTextLine},
	{"binary", commonVerbs, encodeBinary, readBinaryLine},
}

func (r *proxyRun) modelUsers() (users []stampUser) {
	for i, protocol := range slices.Repeat(modelProtocols, 2) {
		u := &modelUser{conn: r.newStampConn(), protocol: protocol, items: map[string]modelItem{}, tokens: map[int]string{}}
		for key := range 3 {
			u.keys = append(u.keys, fmt.Sprintf("model%d.%d", i, key))
		}
		users = append(users, stampUser{protocol.name + " model", u.step})
	}
	return users
}

func (u *modelUser) step(rng *rand.Rand) error {
	var requests string
	var want []string
	add := func(s modelStep) {
		u.apply(&s)
		request, replies := u.protocol.encode(s)
		requests, want = requests+request, append(want, replies...)
	}
	for range pick(rng, 1, 1, 4, 10) {
		add(u.compose(rng))
	}
	if len(want) == 0 || rng.IntN(2) == 0 {
		add(modelStep{verb: "get", key: pick(rng, u.keys...)})
	}

	u.conn.SetDeadline(time.Now().Add(longTimeout))
	io.WriteString(u.conn, requests)
	for i, line := range want {
		got, err := u.protocol.readLine(u.conn.replies)
		if err != nil {
			return fmt.Errorf("%q has failed after %d lines: %w", requests, i, err)
		}
		if !slices.EqualFunc(strings.Fields(got), strings.Fields(line), u.matches) {
			return fmt.Errorf("a wrong reply to %q: got %q for line %d of %q", requests, got, i, want)
		}
	}
	return nil
}

func (u *modelUser) matches(got, want string) bool {
	flag, digits, isPattern := strings.Cut(want, "#")
	got, hasFlag := strings.CutPrefix(got, flag)
	n, _ := strconv.Atoi(digits)
	switch {
	case !isPattern || !hasFlag:
		return hasFlag && got == ""
	case flag == "t":
		seconds, err := strconv.Atoi(got)
		return err == nil && (seconds+ttlUnit/2)/ttlUnit == n && (seconds == -1) == (n == 0)
	case u.tokens[n] == "":
		u.tokens[n] = got
	}
	return got == u.tokens[n] && got != "0"
}

func (u *modelUser) compose(rng *rand.Rand) modelStep {
	i := rng.IntN(len(u.keys))
	s := modelStep{verb: pick(rng, u.protocol.verbs...), key: u.keys[i], other: u.keys[(i+1)%len(u.keys)]}
	s.value, s.ttl, s.quiet = fmt.Sprint(1+rng.IntN(99)), rng.IntN(5), rng.IntN(4) == 0
	old := u.items[s.key]
	switch {
	case s.verb == "append" && len(old.value) > 10:
		s.verb = "set"
	case s.verb == "two keys":
		s.verb = pick(rng, "get", "gat")
		s.second = &modelStep{verb: s.verb, key: s.other, ttl: s.ttl}
	case s.verb == "vivify": // It has a key of its own, because a placeholder is no number.
		s.key = u.keys[0] + "placeholder"
		s.verb = pick(rng, "vivify", "vivify", "delete")
	case s.verb == "cas" && u.tokens[old.version] != "":
		s.token = u.tokens[old.version]
	case s.verb == "cas":
		s.token = "1"
	}
	return s
}

// apply executes s on the model, and fills in its result.
func (u *modelUser) apply(s *modelStep) {
	item := u.items[s.key]
	s.found = item.version != 0
	s.ok = s.found
	switch s.verb {
	case "set", "vivify":
		s.ok = true
	case "add":
		s.ok = !s.found
	case "cas":
		s.ok = s.found && s.token == u.tokens[item.version]
	case "exch":
		s.ok = s.found && u.items[s.other].version != 0
	}
	if s.ok {
		s.item = u.change(s, item)
		u.items[s.key] = s.item
	}
	if s.second != nil {
		u.apply(s.second)
	}
}

// change returns what a successful request makes of an item.
func (u *modelUser) change(s *modelStep, item modelItem) modelItem {
	u.versions += 2
	switch s.verb {
	case "set", "add", "replace", "cas":
		return modelItem{version: u.versions, value: s.value, ttl: s.ttl}
	case "append":
		return modelItem{version: u.versions, value: item.value + s.value, ttl: item.ttl}
	case "delete":
		return modelItem{}
	case "incr":
		n, _ := strconv.Atoi(item.value)
		item.version, item.value = u.versions, fmt.Sprint(n+1)
	case "invalidate":
		item.version, item.stale, item.won = u.versions, true, false
	case "exch":
		item.version = u.versions + 1
		item, u.items[s.other] = u.items[s.other], item
		item.version = u.versions
	case "vivify":
		if s.wins = !s.found; s.wins {
			return modelItem{version: u.versions, won: true}
		}
	default:
		s.wins = item.stale && !item.won
		item.won = item.won || s.wins
		if s.verb != "get" {
			item.ttl = s.ttl
		}
	}
	return item
}

func readTextLine(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	return strings.TrimSpace(line), err
}

func choose[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}

func encodeText(s modelStep) (request string, replies []string) {
	ttl, data, reply := s.ttl*ttlUnit, "", ""
	switch s.verb {
	case "get", "gat":
		request = choose(s.verb == "get", "gets", fmt.Sprint("gats ", ttl))
		for s := &s; s != nil; s = s.second {
			request += " " + s.key
			if item := s.item; s.ok {
				replies = append(replies, fmt.Sprintf("VALUE %s 0 %d #%d", s.key, len(item.value), item.version), item.value)
			}
		}
		return request + "\r\n", append(replies, "END")
	case "exch":
		return "exch " + s.key + " " + s.other + "\r\n", []string{choose(s.ok, "EXCHANGED", "NOT_FOUND")}
	case "delete":
		request, reply = "delete "+s.key, choose(s.ok, "DELETED", "NOT_FOUND")
	case "incr":
		request, reply = "incr "+s.key+" 1", choose(s.ok, s.item.value, "NOT_FOUND")
	case "touch":
		request, reply = fmt.Sprintf("touch %s %d", s.key, ttl), choose(s.ok, "TOUCHED", "NOT_FOUND")
	case "cas":
		request, data = fmt.Sprintf("cas %s 0 %d %d %s", s.key, ttl, len(s.value), s.token), s.value+"\r\n"
		reply = choose(s.ok, "STORED", choose(s.found, "EXISTS", "NOT_FOUND"))
	default:
		request, data = fmt.Sprintf("%s %s 0 %d %d", s.verb, s.key, ttl, len(s.value)), s.value+"\r\n"
		reply = choose(s.ok, "STORED", "NOT_STORED")
	}
	if s.quiet {
		return request + " noreply\r\n" + data, nil
	}
	return request + "\r\n" + data, []string{reply}
}

func encodeMeta(s modelStep) (request string, replies []string) {
	item, ttl := s.item, s.ttl*ttlUnit
	marks := choose(item.won && !s.wins, " Z", "") + choose(item.stale, " X", "") + choose(s.wins, " W", "")
	data, failure := "", "NF"
	switch s.verb {
	case "vivify":
		return fmt.Sprintf("mg %s N%d c\r\n", s.key, ttlUnit), []string{fmt.Sprintf("HD c#%d%s", item.version, marks)}
	case "get", "gat", "touch":
		request = "mg " + s.key + choose(s.verb == "get", "", fmt.Sprint(" T", ttl)) + " t s c"
		flags := fmt.Sprintf(" t#%d s%d c#%d%s", item.ttl, len(item.value), item.version, marks)
		replies = []string{"HD" + flags}
		if s.verb != "touch" {
			request, replies = request+" v", []string{fmt.Sprint("VA ", len(item.value), flags), item.value}
		}
		return request + "\r\n", choose(s.ok, replies, []string{"EN"})
	case "incr":
		replies = []string{fmt.Sprintf("VA %d t#%d c#%d", len(item.value), item.ttl, item.version), item.value}
		return "ma " + s.key + " t c v\r\n", choose(s.ok, replies, []string{"NF"})
	case "delete", "invalidate":
		request, replies = "md "+s.key+choose(s.verb == "delete", "", " I"), []string{"HD"}
	default:
		mode := map[string]string{"set": "MS", "add": "ME", "replace": "MR", "append": "MA", "cas": "C" + s.token}[s.verb]
		request, data = fmt.Sprintf("ms %s %d T%d %s", s.key, len(s.value), ttl, mode), s.value+"\r\n"
		failure = choose(s.verb != "cas", "NS", choose(s.found, "EX", "NF"))
		if s.ok {
			request, replies = request+" s c", []string{fmt.Sprintf("HD s%d c#%d", len(item.value), item.version)}
		}
	}
	if s.quiet && s.ok {
		return request + " q\r\n" + data, nil
	}
	return request + "\r\n" + data, choose(s.ok, replies, []string{failure})
}

// incrementByOne is the extras of a binary increment that creates no item.
var incrementByOne = []byte{7: 1, 16: 0xff, 0xff, 0xff, 0xff}

// binaryOpcodes has the usual and the quiet opcode of each verb.
var binaryOpcodes = map[string][2]byte{
	"get": {0x00, 0x00}, "gat": {0x1d, 0x1d}, "touch": {0x1c, 0x1c}, "delete": {0x04, 0x14}, "incr": {0x05, 0x15},
	"set": {0x01, 0x11}, "cas": {0x01, 0x11}, "add": {0x02, 0x12}, "replace": {0x03, 0x13}, "append": {0x0e, 0x19},
}

// encodeBinary predicts the reply in the form of readBinaryLine.
func encodeBinary(s modelStep) (request string, replies []string) {
	opcodes := binaryOpcodes[s.verb]
	opcode := choose(s.quiet, opcodes[1], opcodes[0])
	ttl := binary.BigEndian.AppendUint32(nil, uint32(s.ttl*ttlUnit))
	var extras []byte
	value, success, status := "", fmt.Sprintf("c#%d", s.item.version), choose(s.found, 2, 1)
	switch s.verb {
	case "get":
		success += " " + s.item.value
	case "gat":
		extras, success = ttl, success+" "+s.item.value
	case "touch":
		extras = ttl
	case "delete":
		success = "c0"
	case "incr":
		extras, success = incrementByOne, success+" "+s.item.value
	case "append":
		value, status = s.value, 5
	default:
		extras, value = append(make([]byte, 4), ttl...), s.value
	}
	token, _ := strconv.ParseUint(s.token, 10, 64)
	request = string(numberedPacket(opcode, 0, token, extras, s.key, value))
	if s.ok && opcode != opcodes[0] {
		return request, nil
	}
	return request, []string{fmt.Sprint("opcode", opcode, " ", choose(s.ok, success, fmt.Sprint("status", status)))}
}

type binaryReply struct {
	opcode byte
	status uint16
	token  uint64
	value  []byte
}

func readBinaryReply(in *bufio.Reader) (binaryReply, error) {
	header := make([]byte, binaryHeader)
	if _, err := io.ReadFull(in, header); err != nil {
		return binaryReply{}, err
	}
	body := make([]byte, binary.BigEndian.Uint32(header[8:]))
	_, err := io.ReadFull(in, body)
	status, token := binary.BigEndian.Uint16(header[6:]), binary.BigEndian.Uint64(header[16:])
	return binaryReply{header[1], status, token, body[header[4]+header[3]:]}, err
}

// readBinaryLine returns the next reply as text.
func readBinaryLine(in *bufio.Reader) (string, error) {
	r, err := readBinaryReply(in)
	switch {
	case r.status != 0:
		return fmt.Sprintf("opcode%d status%d", r.opcode, r.status), err
	case r.opcode == binaryOpcodes["incr"][0]:
		r.value = fmt.Append(nil, binary.BigEndian.Uint64(r.value))
	}
	return fmt.Sprintf("opcode%d c%d %s", r.opcode, r.token, r.value), err
}
