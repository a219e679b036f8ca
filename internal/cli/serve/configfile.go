package serve

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"strings"

	"github.com/BurntSushi/toml"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/textio"
)

// Limits of a configuration file. The TOML library has none, and its memory use is
// quadratic in the depth of a key.
const (
	maxConfigSize    = 256 << 10 // bytes
	maxConfigDepth   = 8         // nested arrays and inline tables
	maxConfigEntries = 256       // keys, parts of dotted keys, tables and arrays
)

// A configFile is the file of --config at one time.
type configFile struct {
	path     string         // "" if there is none
	checksum string         // SHA-256, in hexadecimal; "" if the file is unreadable
	content  map[string]any // decoded
}

// decodeConfig reads a TOML file within these limits. After an error, the result has what is known.
func decodeConfig(path string) (configFile, error) {
	c := configFile{path: path}
	file, err := os.Open(path)
	if err != nil {
		return c, err
	}
	defer file.Close()
	raw, err := textio.ReadBytes(file, maxConfigSize)
	if err != nil {
		return c, err
	}
	c.checksum = fmt.Sprintf("%x", sha256.Sum256(raw))
	text, err := textio.ReadFileFrom(bytes.NewReader(raw), maxConfigSize)
	if err == nil {
		err = CheckTOMLShape(text, maxConfigEntries)
	}
	if err == nil {
		_, err = toml.Decode(text, &c.content)
	}
	return c, err
}

// tomlToken matches a string of each of the four kinds, a comment, or a structural
// character. An unterminated string matches too, which keeps the scan linear.
var tomlToken = lazyregexp.New(`(?s)"""(?:\\.?|[^\\])*?(?:"{3,}|$)|'''.*?(?:'{3,}|$)|"(?:\\.|[^"\\\n])*"?|'[^'\n]*'?|#[^\r\n]*|[][{}.=]`)

// CheckTOMLShape refuses a text that would cost the TOML library too much memory.
func CheckTOMLShape(text string, maxEntries int) error {
	depth, entries := 0, 0
	for _, at := range tomlToken().FindAllStringIndex(text, -1) {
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
