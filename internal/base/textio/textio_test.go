package textio

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestReadBytesLimit(t *testing.T) {
	text := strings.Repeat("0123456", 5000)
	if got, err := ReadBytes(strings.NewReader(text), len(text)); string(got) != text || err != nil {
		t.Errorf("at the limit: %d bytes, %v", len(got), err)
	}
	if _, err := ReadBytes(strings.NewReader(text), len(text)-1); err != LimitError(len(text)-1) {
		t.Errorf("over the limit: %v", err)
	}
}

func TestDecoding(t *testing.T) {
	for in, want := range map[string]string{
		"": "", "\xff": "\xff", BOM: "", BOM + "a": "a", "\xff\xfea\x00": "a", "\xfe\xff\xd8\x3d\xde\x00\xff\xfd": "😀\ufffd",
		"a\xff\xfe": "a\xff\xfe", BOM + "\xff": "\xff", "\xff\xfea": "\ufffd", "\xfe\xff\xde\x00\x00a": "\ufffda",
	} {
		if got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(in)))); string(got) != want || err != nil {
			t.Errorf("%q: %q, %v", in, got, err)
		}
	}
}

func TestEscaping(t *testing.T) {
	for _, c := range [][2]string{
		{Line("é\n\x1b\x7f\u009b\x9b\u202e"), `é\n\x1b\x7f\u009b\x9b\u202e`},
		{Lines("a\t\r\nb\rc"), "a\t\r\nb\\rc"},
		{Name("山\u3000\\👩\u200d💻"), "山\u3000\\👩\u200d💻"},
		{Name("a\n"), `"a\n"`},
		{Name(`"a\n"`), `"\"a\\n\""`},
		{Excerpt(strings.Repeat("é", 100), 10), "éé [...] éé"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %q, want %q", c[0], c[1])
		}
	}
}
