package migrate

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// Limits of a list of keys.
const (
	maxKeyLine  = 4 << 10 // bytes; enough for a key that consists of escapes
	maxKeyLines = 5_000_000
)

// A KeyList is the set of keys that an import is limited to.
type KeyList struct {
	mu    sync.Mutex      // guards found
	found map[string]bool // for each key, whether the source has it
}

// ReadKeyList reads one key per line. An invalid line and a list without keys are errors.
func ReadKeyList(source io.Reader) (*KeyList, error) {
	l := &KeyList{found: map[string]bool{}}
	in := textio.NewLineReader(source, maxKeyLine)
	for {
		line, err := in.Next()
		switch {
		case err == io.EOF && len(l.found) == 0:
			return nil, errors.New("the list has no keys")
		case err == io.EOF:
			return l, nil
		case in.Number > maxKeyLines:
			err = fmt.Errorf("the limit is %d lines: split the list", maxKeyLines)
		case err == nil:
			err = l.add(string(line))
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", in.Number, err)
		}
	}
}

// add takes a line as textio.Name prints it. Spaces belong to the key.
func (l *KeyList) add(line string) (err error) {
	key := strings.TrimRight(line, "\r\n")
	switch {
	case key == "":
		return nil
	case !isText([]byte(key)) || strings.Contains(key, "\r"):
		return errors.New(`control character or invalid UTF-8: write one key per line, and a binary key as "a\x00\xff"`)
	case strings.HasPrefix(key, `"`) && strings.Contains(key, `\`):
		if key, err = strconv.Unquote(key); err != nil {
			return errors.New("invalid quoted key: write it as 'weensydb keys' prints it")
		}
	}
	if err := (&movedItem{key: []byte(key)}).check(); err != nil {
		return err
	}
	l.found[key] = false
	return nil
}

// match reports whether a key is listed, and notes that the source has it.
func (l *KeyList) match(key string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, listed := l.found[key]
	if listed {
		l.found[key] = true
	}
	return listed
}

// reportMissing counts the keys that the source lacks, and names the first of them.
func (l *KeyList) reportMissing(out io.Writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var missing []string
	for key, found := range l.found {
		if !found {
			missing = append(missing, key)
		}
	}
	if len(missing) == 0 {
		return
	}
	slices.Sort(missing)
	fmt.Fprintln(out, textio.Plural(int64(len(missing)), "listed key", "listed keys"), "left unchanged: not in the source")
	for _, key := range missing[:min(len(missing), exit.MaxTold)] {
		fmt.Fprintf(out, "  %q\n", key) // quotes reveal stray spaces
	}
	if more := len(missing) - exit.MaxTold; more > 0 {
		fmt.Fprintf(out, "  and %d more\n", more)
	}
}
