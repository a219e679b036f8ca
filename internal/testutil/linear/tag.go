package linear

import (
	"fmt"
	"strconv"
	"strings"
)

// Values are made from tags such as "3.17*5000;", which is repeated up to 5000
// bytes. Histories have the tags. Any other value is its own tag.

// spread is the value that the tag stands for.
func spread(tag string) string {
	_, length, ok := strings.Cut(strings.TrimSuffix(tag, ";"), "*")
	n, err := strconv.Atoi(length)
	if !ok || err != nil || n <= len(tag) {
		return tag
	}
	return strings.Repeat(tag, n/len(tag)+1)[:n]
}

// brief is the tag of a value, or something that no tag is like.
func brief(value string) string {
	tag := value
	if i := strings.IndexByte(value, ';'); i >= 0 {
		tag = value[:i+1]
	}
	if spread(tag) != value {
		return fmt.Sprintf("damaged, %d bytes that begin with %.40q", len(value), value)
	}
	return tag
}
