package load

import (
	"encoding/binary"
	"testing"
	"time"
)

// TestBinaryReplies feeds the reply to one get of key 0, a byte at a time.
func TestBinaryReplies(t *testing.T) {
	frame := func(status uint16, extras byte, opaque uint32, body string) string {
		b := binary.BigEndian.AppendUint16([]byte{replyMagic, opGet, 0, 0, extras, 0}, status)
		b = binary.BigEndian.AppendUint32(b, uint32(len(body)))
		b = binary.BigEndian.AppendUint32(b, opaque)
		return string(append(b, make([]byte, 8)...)) + body
	}
	const flags = "\x00\x00\x00\x00"
	right := string(appendValue(nil, 0, 0, 3))
	for _, c := range []struct {
		name, reply            string
		done, misses, failures int64
		fatal                  bool
	}{
		{"a hit", frame(0, 4, 0, flags+right), 1, 0, 0, false},
		{"a miss", frame(statusNotFound, 0, 0, "Not found"), 1, 1, 0, false},
		{"a wrong value", frame(0, 4, 0, flags+"abc"), 0, 0, 1, false},
		{"an empty value", frame(0, 4, 0, flags), 0, 0, 1, false},
		{"an error", frame(statusAuth, 0, 0, "Auth failure"), 0, 0, 1, false},
		{"another key's reply", frame(0, 4, 1, flags+right), 0, 0, 0, true},
		{"extras longer than the body", frame(0, 9, 0, flags), 0, 0, 0, true},
		{"text", "ERROR\r\n", 0, 0, 0, true},
	} {
		config := testConfig()
		config.Connections, config.Keys, config.Reads, config.ValueSize = 1, 1, 1, "3"
		w := newWorker(config, grammars[Binary], 0, 1, new(instant))
		w.adopt(nil)
		w.began = time.Now()
		err := w.feed()
		for i := 0; i < len(c.reply) && err == nil; i++ {
			err = w.take(w.conns[0], []byte{c.reply[i]})
		}
		if n := w.tally; (err != nil) != c.fatal || n.latency.TotalCount() != c.done || n.misses != c.misses || n.failed != c.failures {
			t.Errorf("%s: %d done, %d misses, %d failed (error: %v)", c.name, n.latency.TotalCount(), n.misses, n.failed, err)
		}
	}
}
