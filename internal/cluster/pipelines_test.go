package cluster_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"

	"weensydb/internal/testutil/packet"
)

// A generator writes random pipelines, whose replies depend neither on timing nor on the memory layout.
type generator struct {
	*rand.Rand
	login bool // as ann

	script   bytes.Buffer
	inTx     bool
	holding  bool // a transaction is prepared
	prepared int
	grants   [][]string // matches of heldLock in earlier replies
	loans    [][]string // likewise, of takenMessage
}

var (
	heldLock     = regexp.MustCompile(`LOCK (\S+ \d+) `)
	takenMessage = regexp.MustCompile(`MESSAGE (\S+) \d+ #(\d+ \d+)\r`)
)

// learn notes the tokens in replies, so that later requests can use them.
func (g *generator) learn(replies string) {
	if grants := heldLock.FindAllStringSubmatch(replies, -1); grants != nil {
		g.grants = grants
	}
	if loans := takenMessage.FindAllStringSubmatch(replies, -1); loans != nil {
		g.loans = loans
	}
}

func (g *generator) pick(words ...string) string { return words[g.IntN(len(words))] }
func (g *generator) oneIn(n int) bool            { return g.IntN(n) == 0 }

func (g *generator) line(format string, args ...any) {
	fmt.Fprintf(&g.script, format+"\r\n", args...)
}

// name returns one of n names, which is rarely outside the prefix of ann.
func (g *generator) name(kind string, n int) string {
	if g.oneIn(40) {
		return "other:" + kind
	}
	return fmt.Sprint("app:", kind, g.IntN(n))
}

func (g *generator) smallKey() string { return g.name("s", 12) }

// key returns a key whose name bounds the size of its values, so that the database never fills.
func (g *generator) key() string {
	switch {
	case !g.inTx && g.oneIn(30):
		return "app:large"
	case g.oneIn(8):
		return g.name("medium", 3)
	}
	return g.smallKey()
}

func (g *generator) value(key string) string {
	n := g.IntN(200)
	switch {
	case key == "app:large":
		n = 1<<20 - len(key) - []int{-1, 0, 1, g.IntN(1 << 20 * 9 / 10)}[g.IntN(4)]
	case strings.Contains(key, "medium"):
		n = 1<<(10+g.IntN(7)) + g.IntN(1100) - 1000 // around the sizes of buffers and frames
	case g.oneIn(3):
		return g.pick("", "0", "7", "18446744073709551615")
	}
	word := fmt.Sprintf("%x.", g.Uint32())
	return strings.Repeat(word, n/len(word)+1)[:n]
}

func (g *generator) ttl() string {
	return g.pick("0", "0", "0", "100", "2592000", "2592001", "2140000000", "-1")
}

// mayBeRefused reports whether a request for a key can be denied, too large or held up. If the client would not notice
// that, the server closes the connection, at a moment that depends on timing.
func (g *generator) mayBeRefused(key string) bool {
	return key == "app:large" || strings.HasPrefix(key, "other:") || g.holding
}

func (g *generator) noReply(key string) string {
	if g.oneIn(4) && (!g.inTx || g.oneIn(10)) && !g.mayBeRefused(key) {
		return " noreply"
	}
	return ""
}

func (g *generator) multiGet() {
	n := 1 + g.IntN(6)
	if !g.inTx && g.oneIn(12) {
		n = 1 + g.IntN(3000)
	}
	g.script.WriteString(g.pick("get", "gets", "gat 500", "gats 0"))
	absent := "app:" + strings.Repeat("x", []int{1, 240}[g.IntN(2)])
	long := n > 2500 && len(absent) > 100
	if long { // a line of more than wire.MaxGetLine is executed in pieces
		g.script.WriteString(strings.Repeat(" "+absent, 3200))
	}
	for range n {
		key := absent
		if n < 10 || g.oneIn(100) {
			key = g.key()
		} else if g.oneIn(2) {
			key = g.smallKey()
		}
		// With the least memory, a follower has no room for the largest value beside the pieces.
		if n >= 10 && !strings.HasPrefix(key, "app:") || long && key == "app:large" {
			key = absent
		}
		g.script.WriteString(" " + key)
	}
	g.line("")
}

func (g *generator) classic() {
	key := g.key()
	switch g.IntN(10) {
	case 0, 1, 2:
		g.multiGet()
	case 3, 4, 5:
		value := g.value(key)
		g.line("%s %s %d %s %d%s\r\n%s", g.pick("set", "set", "set", "add", "replace", "append", "prepend"), key, g.IntN(3), g.ttl(), len(value), g.noReply(key), value)
	case 6:
		value := g.value(key)
		g.line("cas %s 0 %s %d %d%s\r\n%s", key, g.ttl(), len(value), 1+g.IntN(2), g.noReply(key), value)
	case 7:
		g.line("%s %s %d%s", g.pick("incr", "decr"), key, g.IntN(9), g.noReply(key))
	case 8:
		g.line("touch %s %s%s", key, g.ttl(), g.noReply(key))
	default:
		g.line("delete %s%s", key, g.noReply(key))
	}
}

func (g *generator) meta() {
	key := g.key()
	value, words := g.value(key), ""
	if g.oneIn(4) {
		key, words = base64.StdEncoding.EncodeToString([]byte(key)), " b"
	}
	flags := func(choices ...string) string {
		for _, i := range g.Perm(len(choices)) {
			if g.oneIn(3) && (choices[i] != "q" || !g.inTx) {
				words += " " + choices[i]
			}
		}
		return words
	}
	token := g.pick("1", "2")
	switch g.IntN(6) {
	case 0, 1:
		g.line("mg %s%s%s", key, g.pick("", " v", " v"), flags("c", "f", "k", "s", "t", "q", "Oabc", g.pick("u", "T"+g.ttl(), "N30", "R200")))
	case 2, 3:
		g.line("ms %s %d%s\r\n%s", key, len(value), flags("c", "k", "q", "F5", "T"+g.ttl(), "E"+token, g.pick("C"+token, "I", "N70"), "M"+g.pick("S", "E", "R", "A", "P")), value)
	case 4:
		g.line("md %s%s", key, flags("k", "q", "I", "T30", g.pick("x", "C"+token)))
	default:
		g.line("ma %s%s", key, flags("v", "t", "c", "q", "N60", "J5", "D3", "MD", "T90"))
	}
}

func (g *generator) weensy() {
	key := g.key()
	switch value := g.value(key); g.IntN(6) {
	case 0, 1:
		g.line("get %s", key)
	case 2:
		g.line("set %s %d\r\n%s", key, len(value), value)
	case 3:
		old := g.pick("", "0", "7")
		g.line("cas %s %d %d\r\n%s%s", key, len(old), len(value), old, value)
	case 4:
		g.line("exch %s %s", g.smallKey(), g.smallKey())
	default:
		g.line("delete %s", key)
	}
}

func (g *generator) packet(p packet.Packet) {
	p.Opaque = g.Uint32()
	g.script.WriteString(packet.Requests(p))
}

func (g *generator) binary() {
	key, ttl := g.key(), uint32(g.IntN(2)*100)
	opcode := func(choices ...byte) byte { return choices[g.IntN(len(choices))] }
	switch g.IntN(12) {
	case 0, 1, 2, 3: // get, and its variants that are quiet or return the key
		op := opcode(packet.Get, packet.GetQ, packet.GetK, packet.GetKQ)
		if g.mayBeRefused(key) {
			op = opcode(packet.Get, packet.GetQ)
		}
		g.packet(packet.Packet{Op: op, Key: key})
	case 4, 5, 6: // set, add, replace
		op := opcode(packet.Set, packet.SetQ, packet.Set, packet.SetQ, packet.Add, packet.AddQ, packet.Replace, packet.ReplaceQ)
		g.packet(packet.Packet{Op: op, Extras: packet.Words(9, ttl), Key: key, Value: g.value(key), CAS: uint64(g.IntN(9) / 8)})
	case 7: // append, prepend
		g.packet(packet.Packet{Op: opcode(packet.Append, packet.Prepend, packet.AppendQ, packet.PrependQ), Key: key, Value: g.value(key)})
	case 8: // increment, decrement
		g.packet(packet.Packet{Op: opcode(packet.Incr, packet.Decr, packet.IncrQ, packet.DecrQ), Extras: packet.Counter(3, 40, ttl), Key: key})
	case 9: // touch, get and touch
		g.packet(packet.Packet{Op: opcode(packet.Touch, packet.Gat, packet.GatQ), Extras: packet.Words(ttl), Key: key})
	case 10: // delete
		g.packet(packet.Packet{Op: opcode(packet.Delete, packet.DeleteQ), Key: key})
	default: // no-op
		g.packet(packet.Packet{Op: packet.Noop})
	}
}

func (g *generator) token(known [][]string, otherwise string) string {
	if len(known) == 0 {
		return otherwise
	}
	return strings.Join(known[g.IntN(len(known))][1:], " ")
}

// coordination uses leases that outlast the test. end follows a message.
func (g *generator) coordination(end string) {
	lock, box, wait := g.name("lock", 6), g.name("box", 2), g.pick("", "", " 2")
	switch g.IntN(11) {
	case 0:
		g.line("lock %s 3600000%s", lock, wait)
	case 1:
		g.line("lockall 2 %s %s 3600000%s", lock, g.name("pair", 3), wait)
	case 2:
		g.line("unlock %s", g.token(g.grants, lock+" 1"))
	case 3:
		g.line("renew %s 3600000", g.token(g.grants, lock+" 1"))
	case 4, 5:
		body := g.value(g.pick("small", "medium"))
		fmt.Fprintf(&g.script, "send %s %d\r\n%s%s", box, len(body), body, end)
	case 6:
		g.line("recv %s%s", box, wait)
	case 7:
		g.line("take %s 3600000%s", box, wait)
	case 8:
		g.line("ack %s", g.token(g.loans, box+" 1 1"))
	case 9:
		g.line("%s", g.pick("locks app:", "mailboxes app:", "prepared"))
	default:
		g.line("purge %s", g.pick("locks prefix app:pair", "locks name "+lock, "mailboxes name "+box, "mailboxes all"))
	}
}

func (g *generator) transaction(item func()) {
	g.line("begin")
	g.inTx = true
	for range g.IntN(4) {
		item()
	}
	if g.inTx = false; g.oneIn(6) {
		g.line("%s", g.pick("fence "+g.token(g.grants, "app:lock0 1"), "ack "+g.token(g.loans, "app:box0 1 1")))
	}
	if !g.oneIn(3) {
		g.line("%s", g.pick("commit", "commit", "commit", "abort"))
		return
	}
	g.prepared++
	g.holding = true
	g.line("prepare t%d\r\nprepared", g.prepared)
	for range g.IntN(8) { // some are refused, because their keys are held
		item()
	}
	g.line("%s t%d", g.pick("commit", "abort"), g.prepared)
	g.holding = false
}

// pipeline returns about n requests in the dialect "text", "weensy" or "binary". The last is quit.
func (g *generator) pipeline(dialect string, n int) string {
	g.script.Reset()
	if dialect == "binary" {
		if g.login {
			g.packet(packet.Packet{Op: packet.SASLAuth, Key: "PLAIN", Value: "\x00ann\x00secret"})
		}
		for range n {
			g.binary()
		}
		g.packet(packet.Packet{Op: packet.Quit})
		return g.script.String()
	}
	item, end := func() { []func(){g.classic, g.meta}[g.IntN(2)]() }, "\r\n"
	if dialect == "weensy" {
		item, end = g.weensy, ""
	}
	g.line("%snowait", g.greeting())
	for range n {
		switch r := g.IntN(200); {
		case r < 8:
			g.transaction(item)
		case r < 22:
			g.coordination(end)
		case r < 26:
			g.line("%s", g.pick("mn", "nonsense", "", "get"))
		case r == 26 && g.oneIn(4):
			g.line("flush_all")
		default:
			item()
		}
	}
	g.line("locks app:\r\nquit")
	return g.script.String()
}

func (g *generator) greeting() string {
	if g.login {
		return "auth ann secret\r\n"
	}
	return ""
}
