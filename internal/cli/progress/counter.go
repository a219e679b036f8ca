package progress

import "io"

// Counter is a reader that reports how many bytes have been read.
type Counter struct {
	Source io.Reader
	done   int64
	Total  int64
	Show   func(done, total int64)
}

// Read implements io.Reader.
func (c *Counter) Read(b []byte) (int, error) {
	n, err := c.Source.Read(b)
	c.done += int64(n)
	c.Show(c.done, c.Total)
	return n, err
}
