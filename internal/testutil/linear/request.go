package linear

import (
	"fmt"
	"strconv"
	"strings"
)

// A Dialect is one of the ways to ask.
type Dialect int

// Classic and Meta share the memcached listener.
const (
	Classic Dialect = iota
	Meta
	Weensy
)

// KeyName is the name of a group's key.
func KeyName(group, key int) string { return fmt.Sprintf("g%dk%d", group, key) }

// KeyName is the name of the key that op concerns.
func (op Op) KeyName() string { return KeyName(op.Group, op.Key) }

// exptime is the ttl as the memcache dialects write it.
func (op Op) exptime() string { return strconv.FormatInt(op.TTL, 10) }

// String is the request as sent, on one line, with tags in place of long values.
func (op Op) String() string {
	if op.Verb == Transact {
		return fmt.Sprint("transaction: ", *op.Parts)
	}
	return fmt.Sprintf("%q", op.encodeSingle())
}

// Encode is the request as sent.
func (op Op) Encode() string {
	if op.Verb == Transact {
		return op.encodeTransaction()
	}
	op.Value, op.Old = spread(op.Value), spread(op.Old)
	return op.encodeSingle()
}

func (op Op) encodeSingle() string {
	switch op.Dialect {
	case Weensy:
		return op.encodeWeensy()
	case Classic:
		line, body := op.encodeClassic()
		if op.NoReply {
			line += " noreply"
		}
		return line + "\r\n" + body
	}
	return op.encodeMeta()
}

func (op Op) encodeWeensy() string {
	switch op.Verb {
	case Get:
		return "get " + op.KeyName() + "\r\n"
	case Store:
		return fmt.Sprintf("set %s %d\r\n%s", op.KeyName(), len(op.Value), op.Value)
	case Remove:
		return "delete " + op.KeyName() + "\r\n"
	case Exch:
		return "exch " + op.KeyName() + " " + KeyName(op.Group, op.Other) + "\r\n"
	case SwapValue:
		return fmt.Sprintf("cas %s %d %d\r\n%s%s", op.KeyName(), len(op.Old), len(op.Value), op.Old, op.Value)
	}
	panic("the WeensyDB dialect does not have it")
}

// storeWords are the classic storage commands by mode.
var storeWords = map[Mode]string{ModeSet: "set", ModeAdd: "add", ModeReplace: "replace", ModeAppend: "append", ModePrepend: "prepend"}

func (op Op) encodeClassic() (line, body string) {
	switch op.Verb {
	case Get:
		word, exptime := "get", ""
		if op.Touch {
			word, exptime = "gat", op.exptime()+" "
		}
		if op.ShowToken {
			word += "s"
		}
		return word + " " + exptime + op.KeyName(), ""
	case Store:
		body = op.Value + "\r\n"
		if op.Token != 0 {
			return fmt.Sprintf("cas %s %d %s %d %d", op.KeyName(), op.Flags, op.exptime(), len(op.Value), op.Token), body
		}
		return fmt.Sprintf("%s %s %d %s %d", storeWords[op.Mode], op.KeyName(), op.Flags, op.exptime(), len(op.Value)), body
	case Remove:
		return "delete " + op.KeyName(), ""
	case Count:
		word := "incr"
		if op.Down {
			word = "decr"
		}
		return fmt.Sprintf("%s %s %d", word, op.KeyName(), op.Delta), ""
	case Touch:
		return "touch " + op.KeyName() + " " + op.exptime(), ""
	case Exch:
		return "exch " + op.KeyName() + " " + KeyName(op.Group, op.Other), ""
	case Flush:
		return "flush_all", ""
	}
	panic("the classic dialect does not have it")
}

func (op Op) encodeMeta() string {
	var line, body strings.Builder
	flag := func(when bool, format string, args ...any) {
		if when {
			fmt.Fprintf(&line, " "+format, args...)
		}
	}
	switch op.Verb {
	case Get:
		line.WriteString("mg " + op.KeyName())
		flag(op.Create != 0, "N%d", op.Create)
		flag(op.Touch, "T%s", op.exptime())
		flag(op.Recache != 0, "R%d", op.Recache)
		flag(true, "t f c v")
	case Store:
		fmt.Fprintf(&line, "ms %s %d", op.KeyName(), len(op.Value))
		body.WriteString(op.Value + "\r\n")
		flag(true, "M%c c F%d T%s", "SERAP"[op.Mode], op.Flags, op.exptime())
		flag(op.Stale, "I")
		flag(op.Create != 0, "N%d", op.Create)
	case Remove:
		line.WriteString("md " + op.KeyName())
		flag(op.Stale, "I")
		flag(op.Drop, "x")
		flag(op.Touch || op.Drop, "T%s", op.exptime())
	case Count:
		line.WriteString("ma " + op.KeyName())
		flag(op.Create != 0, "N%d", op.Create)
		flag(op.Down, "MD")
		flag(true, "D%d J%d c t v", op.Delta, op.Initial)
	default:
		panic("the meta dialect does not have it")
	}
	flag(op.Token != 0, "C%d", op.Token)
	flag(op.NewToken != 0, "E%d", op.NewToken)
	flag(true, "k")
	return line.String() + "\r\n" + body.String()
}
