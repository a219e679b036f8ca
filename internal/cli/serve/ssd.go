package serve

import (
	"errors"
	"strings"

	"weensydb"
	"weensydb/internal/base/quantity"
)

// ParseSSDFile parses FILE:SIZE. FILE may contain colons.
func ParseSSDFile(text string) (weensydb.SSDFile, error) {
	i := strings.LastIndexByte(text, ':')
	size, err := quantity.Size(text[i+1:])
	if i <= 0 || err != nil {
		return weensydb.SSDFile{}, errors.New("must be FILE:SIZE, such as /var/cache/weensydb/values:100G")
	}
	return weensydb.SSDFile{Path: text[:i], Size: size}, nil
}

func (r *reader) ssd() weensydb.SSDConfig {
	c := weensydb.SSDConfig{MinValue: r.size("ssd-min-value", 0), Timeout: r.duration("ssd-timeout", false)}
	for _, text := range r.list("ssd") {
		if f, err := ParseSSDFile(text); err != nil {
			r.wrong("ssd", "%w", err)
		} else {
			c.Files = append(c.Files, f)
		}
	}
	return c
}
