package logstream

import (
	"slices"
	"strings"
)

// Stats returns the named rows of "stats" and "stats settings".
func (c *Conn) Stats(names ...string) (map[string]string, error) {
	if line, err := c.ask("protocol memcache"); err != nil { // the dialect has no statistics
		return nil, err
	} else if line != "OK" {
		return nil, errorOf(line)
	}
	stats := map[string]string{}
	for _, request := range []string{"stats", "stats settings"} {
		line, err := c.ask(request)
		for ; err == nil && line != "END"; line, err = c.readLine() {
			row, ok := strings.CutPrefix(line, "STAT ")
			if !ok {
				return nil, errorOf(line)
			}
			if name, value, _ := strings.Cut(row, " "); slices.Contains(names, name) {
				stats[name] = value
			}
		}
		if err != nil {
			return nil, err
		}
	}
	return stats, nil
}
