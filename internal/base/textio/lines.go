package textio

import (
	"bufio"
	"bytes"
	"io"
)

// LineReader splits text into numbered lines of limited length.
type LineReader struct {
	in     *bufio.Reader
	limit  int        // bytes of a line
	Raise  func() int // if set, asked once for a higher limit when a line exceeds limit
	Number int64      // of the line that next returned, from 1
	within bool       // the rest of an oversized line is unread
}

// NewLineReader returns a LineReader for lines of up to limit bytes. It decodes UTF-16 input.
func NewLineReader(in io.Reader, limit int) *LineReader {
	return &LineReader{in: bufio.NewReaderSize(NewReader(in), 64<<10), limit: limit}
}

// Next returns the next line, which is valid until the next call. For an oversized line
// it returns the beginning and a LimitError.
func (l *LineReader) Next() ([]byte, error) {
	l.Number++
	var parts [][]byte
	for size := 0; ; {
		part, err := l.in.ReadSlice('\n')
		if l.within = err == bufio.ErrBufferFull; l.within {
			part = bytes.Clone(part)
		} else if err != nil && (err != io.EOF || size+len(part) == 0) {
			return nil, err
		}
		parts, size = append(parts, part), size+len(part)
		if size > l.limit && l.Raise != nil && IsObject(parts[0]) {
			l.limit, l.Raise = max(l.limit, l.Raise()), nil
		}
		switch {
		case size > l.limit:
			return parts[0], LimitError(l.limit)
		case l.within:
		case len(parts) == 1:
			return part, nil
		default:
			return bytes.Join(parts, nil), nil
		}
	}
}

// HasLine reports whether a complete line is buffered, so that Next does not wait for input.
func (l *LineReader) HasLine() bool {
	buffered, _ := l.in.Peek(l.in.Buffered()) // cannot fail
	return bytes.IndexByte(buffered, '\n') >= 0
}

// Skip discards the rest of an oversized line, unless that exceeds limit bytes too.
func (l *LineReader) Skip(limit int) error {
	for size := 0; l.within; {
		part, err := l.in.ReadSlice('\n')
		if l.within = err == bufio.ErrBufferFull; !l.within && err != io.EOF {
			return err
		}
		if size += len(part); size > limit {
			return LimitError(l.limit)
		}
	}
	return nil
}

// IsObject reports whether a line starts like a JSON object.
func IsObject(line []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(line), []byte("{")) }
