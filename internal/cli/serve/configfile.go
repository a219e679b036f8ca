package serve

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/BurntSushi/toml"

	"weensydb/internal/textio"
)

// Limits of a configuration file. The TOML library has none, and its memory use is
// quadratic in the depth of a key.
const (
	maxConfigSize    = 256 << 10 // bytes
	maxConfigDepth   = 8         // nested arrays and inline tables
	maxConfigEntries = 256       // keys, parts of dotted keys, tables and arrays
)

// decodeConfig reads a TOML file within these limits.
func decodeConfig(path string) (content map[string]any, err error) {
	text, err := textio.ReadFile(path, maxConfigSize)
	if err == nil {
		err = CheckTOMLShape(text, maxConfigEntries)
	}
	if err == nil {
		_, err = toml.Decode(text, &content)
	}
	return content, err
}

// tomlToken matches a string of each of the four kinds, a comment, or a structural
// character. An unterminated string matches too, which keeps the scan linear.
var tomlToken = regexp.MustCompile(`(?s)"""(?:\\.?|[^\\])*?(?:"{3,}|$)|'''.*?(?:'{3,}|$)|"(?:\\.|[^"\\\n])*"?|'[^'\n]*'?|#[^\r\n]*|[][{}.=]`)

// CheckTOMLShape refuses a text that would cost the TOML library too much memory.
func CheckTOMLShape(text string, maxEntries int) error {
	depth, entries := 0, 0
	for _, at := range tomlToken.FindAllStringIndex(text, -1) {
		switch text[at[0]] {
		case '[', '{':
			depth++
			entries++
		case ']', '}':
			depth--
		case '.', '=':
			entries++
		}
		if depth > maxConfigDepth || entries > maxEntries {
			return fmt.Errorf("line %d: over the limit of %d levels of nesting or %d keys and key parts",
				1+strings.Count(text[:at[0]], "\n"), maxConfigDepth, maxEntries)
		}
	}
	return nil
}
