package wire

import (
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
)

func TestWatchRequests(t *testing.T) {
	const usage, unknown = "error err=" + ErrWatchUsage, "error err=" + ErrUnknown
	for line, want := range map[string]string{
		"watch all": "watch", "watch all after 0": "watch delta=1", "position": "position",
		"watch prefix after after 7": `watch arg="after" delta=1 compare=7`,
		"watch key b":                `watch arg="b"`,
		"watch key YSBi after 1 b":   `watch arg="a b" delta=1 compare=1`,
		"watch / HTTP/1.1":           "hangup err=the client speaks HTTP",
		"watch":                      unknown,
		"watch fetchers mutations":   unknown,
		"watch evictions":            unknown,
		"watch user:":                usage,
		"watch prefix":               usage,
		"watch key":                  usage,
		"watch all b":                usage,
		"watch all 7":                usage,
		"watch all after":            usage,
		"watch all after -1":         usage,
		"watch all after 1 2":        usage,
		"watch key a 7":              usage,
		"watch key ! b":              usage,
		"watch key " + strings.Repeat("k", MaxKeyLen+1):   usage,
		"watch key " + strings.Repeat("AAAA", 200) + " b": usage,
	} {
		for _, d := range []Dialect{Weensy, Memcache} {
			got, _ := parseAll(d, line+"\r\n", 3)
			if len(got) != 1 || got[0] != want && (want != usage || !strings.HasSuffix(got[0], ErrWatchUsage)) {
				t.Errorf("%v %.60q: got %q, want %q", d, line, got, want)
			}
		}
	}
}

// A trailing space takes the same line through the tokenizer.
func TestUsualChange(t *testing.T) {
	formats := []string{
		"EVENT %s 1", "EVENT 1 %s", "EVENT 1%s", "PUT %s 1 2 3 4", "PUT k %s 2 3 4", "PUT k 1 %s 3 4", "PUT k 1 2 %s 4",
		"PUT k 1 2 3 %s", "PUT YSBi 1 2 3 4%s",
	}
	words := []string{
		"", "0", "9", "10", "-1", "1x", "1 b", "a\rb", "4294967295", "4294967296", "9223372036854775807",
		"9223372036854775808", "18446744073709551617", strings.Repeat("k", MaxKeyLen+1),
	}
	for _, format := range formats {
		for _, word := range words {
			line := fmt.Sprintf(format, word)
			var fast, slow Reply
			n, ok := fast.parseUsualChange([]byte(line), 9)
			want, err := slow.parseLine(Memcache, []byte(line+" "), 9)
			slow.Line, slow.Rest = slow.Line[:len(line)], slow.Rest[:len(slow.Rest)-1]
			if ok && (n != want || err != nil || !reflect.DeepEqual(fast, slow)) {
				t.Errorf("%q: got %d, %+v; want %d, %v, %+v", line, n, fast, want, err, slow)
			}
			if !ok && word == "9" && err == nil {
				t.Errorf("%q needs the tokenizer", line)
			}
		}
	}
}

// FuzzWatchKeys checks that any key survives a request and a change, and cannot break the framing.
func FuzzWatchKeys(f *testing.F) {
	for _, key := range []string{"k", "b", "after", "a b", "\r\nFLUSH\r\n", "\x00\xff", "\t", "é", strings.Repeat(" ", MaxKeyLen), "HTTP/1.1"} {
		f.Add(key, "x\r\n", true)
		f.Add(key, "", false)
	}
	f.Fuzz(func(t *testing.T, key, value string, exact bool) {
		if len(key) == 0 || len(key) > MaxKeyLen {
			return
		}
		var r Request
		for _, d := range []Dialect{Weensy, Memcache} {
			p, request := Parser{Dialect: d}, d.AppendWatch(nil, key, exact, nil)
			if n, _ := p.Next(request, &r); n != len(request) || string(r.Arg) != key || r.Op != map[bool]Op{false: Watch, true: WatchKey}[exact] {
				t.Fatalf("%v reads %q as %s", d, request, describe(&r))
			}
			request = d.AppendKeys(nil, key)
			if n, _ := p.Next(request, &r); n != len(request) || string(r.Arg) != key || r.Op != ListKeys {
				t.Fatalf("%v reads %q as %s", d, request, describe(&r))
			}
		}
		put := fmt.Appendf(AppendPut(nil, raw(key), 1, math.MaxInt64, len(value), 3), "%s\r\n", value)
		var reply Reply
		if n, err := ParseReply(Memcache, put, len(value), &reply); n != len(put) || string(reply.Key) != key || string(reply.Data) != value {
			t.Fatalf("%q: %+v, %v", put, reply, err)
		}
		listed := AppendKey(nil, raw(key), 7)
		if n, err := ParseReply(Memcache, listed, 0, &reply); n != len(listed) || string(reply.Key) != key || reply.Number != 7 {
			t.Fatalf("%q: %+v, %v", listed, reply, err)
		}
		removal := AppendRemoval(nil, raw(key))
		if n, err := ParseReply(Memcache, removal, 0, &reply); n != len(removal) || string(reply.Key) != key {
			t.Fatalf("%q: %+v, %v", removal, reply, err)
		}
	})
}
