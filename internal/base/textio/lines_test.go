package textio

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// TestLineReader: lines that the buffer does not hold, and those that are too long.
func TestLineReader(t *testing.T) {
	long := strings.Repeat("x", 100)
	for _, c := range []struct {
		input string
		want  []string // "!" stands for a line that is too long
	}{
		{"", nil},
		{"a", []string{"a"}},
		{"a\n", []string{"a\n"}},
		{"\n\na\n\nb", []string{"\n", "\n", "a\n", "\n", "b"}},
		{long[:39] + "\n" + long[:16] + "\nz", []string{long[:39] + "\n", long[:16] + "\n", "z"}},
		{"a\n" + long + "\nb\n", []string{"a\n", "!", "b\n"}},
		{long, []string{"!"}},
		{long + "\n" + long + "\n", []string{"!", "!"}},
	} {
		l := &LineReader{in: bufio.NewReaderSize(strings.NewReader(c.input), 16), limit: 40}
		var got []string
		for {
			line, err := l.Next()
			if err == LimitError(40) && l.Skip(len(long)) == nil {
				line = []byte("!")
			} else if err != nil {
				break
			}
			if got = append(got, string(line)); l.Number != int64(len(got)) {
				t.Errorf("%q: line %d has number %d", c.input, len(got), l.Number)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%q: %q, want %q", c.input, got, c.want)
		}
	}
	failing := &LineReader{in: bufio.NewReader(io.MultiReader(strings.NewReader("a"), iotest.ErrReader(errBrokenFile)))}
	if _, err := failing.Next(); err != errBrokenFile {
		t.Errorf("a file that cannot be read: %v", err)
	}
}

var errBrokenFile = errors.New("broken")

func TestShortFirstLineIsNotHeldBack(t *testing.T) {
	rest := strings.NewReader("later\n")
	line, err := NewLineReader(io.MultiReader(strings.NewReader("q\n"), rest), 100).Next()
	if string(line) != "q\n" || err != nil || rest.Len() == 0 {
		t.Errorf("got %q, %v, and %d bytes of the later input are unread", line, err, rest.Len())
	}
}
