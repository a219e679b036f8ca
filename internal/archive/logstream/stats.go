package logstream

import (
	"strconv"
	"strings"
)

// A Setup is what a new server needs for the data of a database. Sizes are bytes, and include all shards.
type Setup struct {
	Used, Memory, MaxItemSize int64
	Eviction                  string
}

// Setup sends "stats setup". Afterwards, the connection speaks memcached's protocol.
func (c *Conn) Setup() (s Setup, _ error) {
	if line, err := c.ask("protocol memcache"); err != nil { // the dialect has no statistics
		return s, err
	} else if line != "OK" {
		return s, errorOf(line)
	}
	line, err := c.ask("stats setup")
	for ; err == nil && line != "END"; line, err = c.readLine() {
		row, ok := strings.CutPrefix(line, "STAT ")
		if !ok {
			return s, errorOf(line)
		}
		name, value, _ := strings.Cut(row, " ")
		number, _ := strconv.ParseInt(value, 10, 64)
		switch name {
		case "used_bytes":
			s.Used = number
		case "maxbytes":
			s.Memory = number
		case "item_size_max":
			s.MaxItemSize = number
		case "eviction_policy":
			s.Eviction = value
		}
	}
	return s, err
}
