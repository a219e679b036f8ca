package progress

import "io"

// Watch reports as NewLines does while source is read, until end is called. A size of -1 is unknown.
func Watch(doing string, out io.Writer, source io.Reader, size int64) (watched io.Reader, end func()) {
	p := NewLines(doing, out)
	return p.Reader(source, size), p.End
}

// Reader returns a reader of source that calls Show.
func (p *Progress) Reader(source io.Reader, size int64) io.Reader {
	return &counter{source: source, total: size, bar: p}
}

// A counter is a reader that reports how many bytes have been read.
type counter struct {
	source      io.Reader
	done, total int64
	bar         *Progress
}

func (c *counter) Read(b []byte) (int, error) {
	n, err := c.source.Read(b)
	c.done += int64(n)
	c.bar.Show(c.done, c.total)
	return n, err
}
