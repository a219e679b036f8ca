package main

import (
	"bufio"
	"bytes"
	"io"

	"weensydb/internal/textio"
)

// A lineReader splits text into numbered lines of limited length.
type lineReader struct {
	in     *bufio.Reader
	limit  int        // bytes of a line
	raise  func() int // if set, asked once for a higher limit when a line exceeds limit
	number int64      // of the line that next returned, from 1
	within bool       // the rest of an oversized line is unread
}

func newLineReader(in io.Reader, limit int) *lineReader {
	return &lineReader{in: bufio.NewReaderSize(textio.NewReader(in), 64<<10), limit: limit}
}

// next returns the next line, which is valid until the next call. For an oversized
// line it returns the beginning and a textio.LimitError.
func (l *lineReader) next() ([]byte, error) {
	l.number++
	var parts [][]byte
	for size := 0; ; {
		part, err := l.in.ReadSlice('\n')
		if l.within = err == bufio.ErrBufferFull; l.within {
			part = bytes.Clone(part)
		} else if err != nil && (err != io.EOF || size+len(part) == 0) {
			return nil, err
		}
		parts, size = append(parts, part), size+len(part)
		if size > l.limit && l.raise != nil && isObject(parts[0]) {
			l.limit, l.raise = max(l.limit, l.raise()), nil
		}
		switch {
		case size > l.limit:
			return parts[0], textio.LimitError(l.limit)
		case l.within:
		case len(parts) == 1:
			return part, nil
		default:
			return bytes.Join(parts, nil), nil
		}
	}
}

// skip discards the rest of an oversized line, unless that exceeds limit bytes too.
func (l *lineReader) skip(limit int) error {
	for size := 0; l.within; {
		part, err := l.in.ReadSlice('\n')
		if l.within = err == bufio.ErrBufferFull; !l.within && err != io.EOF {
			return err
		}
		if size += len(part); size > limit {
			return textio.LimitError(l.limit)
		}
	}
	return nil
}

// isObject reports whether a line starts like a JSON object.
func isObject(line []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(line), []byte("{")) }
