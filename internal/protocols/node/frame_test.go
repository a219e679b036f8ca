package node

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"weensydb/machine"
)

var secret = []byte("0123456789abcdef")

func sample() frame {
	return frame{
		kind: message, from: party{"1", 11}, to: party{"zwei", 12}, number: 13, group: 16,
		msg: machine.Msg{ID: 14, From: "1", To: "zwei", Kind: "REQUEST", Clock: 15, Body: []byte("body")},
	}
}

// FuzzFrame: whatever comes, the parser neither panics nor takes what it would not make.
func FuzzFrame(f *testing.F) {
	whole := sample()
	f.Add(whole.encode(nil, nil))
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Add(bytes.Repeat([]byte{0}, leastFrame))
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, sealed := range [][]byte{b, append(bytes.Clone(b), seal(b, nil)...)} {
			parsed, err := parseFrame(sealed, nil)
			if err == nil && !bytes.Equal(parsed.encode(nil, nil), sealed) {
				t.Errorf("%+v is made of other bytes", parsed)
			}
			if read, err := readFrame(bytes.NewReader(sealed), make([]byte, maxAnswer)); err == nil && len(read) > maxAnswer {
				t.Errorf("%d bytes in a buffer of %d", len(read), maxAnswer)
			}
		}
	})
}

// TestFrame: every change of a byte is found, and so are another secret, a cut and an addition.
func TestFrame(t *testing.T) {
	want := sample()
	b := want.encode(nil, secret)
	if f, err := parseFrame(b, secret); err != nil || !reflect.DeepEqual(f, want) {
		t.Fatalf("%+v, %v", f, err)
	}
	for i := range b {
		b[i]++
		if f, err := parseFrame(b, secret); err == nil {
			t.Errorf("byte %d is another: %+v", i, f)
		}
		b[i]--
		if _, err := parseFrame(b[:i], secret); err == nil {
			t.Errorf("cut to %d bytes", i)
		}
	}
	if _, err := parseFrame(b, nil); !errors.Is(err, errSecret) {
		t.Errorf("without the secret: %v", err)
	}
	if _, err := parseFrame(append(b, 0), secret); err == nil {
		t.Error("a byte too many")
	}
	b[6]++
	if _, err := parseFrame(b, secret); !errors.Is(err, errVersion) {
		t.Errorf("another version: %v", err)
	}
	longest := sample()
	longest.from.id, longest.to.id = machine.NodeID(strings.Repeat("a", maxWord)), machine.NodeID(strings.Repeat("b", maxWord))
	longest.msg.Kind, longest.msg.Body = strings.Repeat("c", maxWord), make([]byte, MaxBody)
	b = longest.encode(nil, nil)
	if f, err := parseFrame(b, nil); len(b) != maxFrame || err != nil || f.msg.Kind != longest.msg.Kind {
		t.Errorf("the longest frame has %d bytes (%v)", len(b), err)
	}
}
