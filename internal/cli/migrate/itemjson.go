package migrate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Limits of one line of an import.
const (
	maxItemDepth  = 8
	maxItemFields = 32
)

// checkItemJSON enforces these limits, and rejects what encoding/json accepts by
// changing it: it keeps only the last of two equal fields, and replaces an unpaired
// surrogate with U+FFFD. Syntax errors are left to the decoder.
func checkItemJSON(line []byte) error {
	fields := make([]string, 0, maxItemFields)
	var last []byte // the most recent string, with its quotes
	for i, depth := 0, 0; i < len(line); i++ {
		switch line[i] {
		case '{', '[':
			if depth++; depth > maxItemDepth {
				return fmt.Errorf("nested deeper than the limit of %d levels", maxItemDepth)
			}
		case '}', ']':
			if depth--; depth <= 0 {
				return nil
			}
		case '"':
			n, err := scanJSONString(line[i:])
			if err != nil {
				return err
			}
			last, i = line[i:i+n], i+n-1
		case ':':
			if depth != 1 {
				continue
			}
			name := fieldName(last)
			switch {
			case name == "":
				return nil
			case slices.ContainsFunc(fields, func(seen string) bool { return strings.EqualFold(seen, name) }):
				return fmt.Errorf("duplicate field %q", name)
			case len(fields) == maxItemFields:
				return fmt.Errorf("more than %d fields", maxItemFields)
			}
			fields, last = append(fields, name), nil
		}
	}
	return nil
}

// fieldName decodes a JSON string; it returns "" for an invalid one.
func fieldName(quoted []byte) string {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return string(bytes.Trim(quoted, `"`))
	}
	var name string
	json.Unmarshal(quoted, &name)
	return name
}

// scanJSONString returns the length of the string literal that starts text.
func scanJSONString(text []byte) (int, error) {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '"':
			return i + 1, nil
		case '\\':
			if r := escapedUnit(text[i:]); utf16.IsSurrogate(r) {
				if i += unitEscapeLen; utf16.DecodeRune(r, escapedUnit(text[i:])) == utf8.RuneError {
					return 0, fmt.Errorf(`unpaired surrogate \u%x: write binary data as key_base64 or value_base64`, r)
				}
			}
			i++
		}
	}
	return len(text), nil
}

const unitEscapeLen = len(`\u0000`)

// escapedUnit decodes a \u escape at the start of text; it returns 0 if there is none.
func escapedUnit(text []byte) rune {
	if len(text) < unitEscapeLen || text[0] != '\\' || text[1] != 'u' {
		return 0
	}
	n, _ := strconv.ParseUint(string(text[2:unitEscapeLen]), 16, 16)
	return rune(n)
}

const oneObjectPerLine = "write one JSON object per line, ended by LF or CRLF"

// explainJSON describes a decoding error in terms of the file, without Go's type names.
func explainJSON(err error) error {
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case ok && wrong.Field == "":
		return fmt.Errorf("cannot unmarshal %s: %s", wrong.Value, oneObjectPerLine)
	case ok:
		field := strings.TrimPrefix(wrong.Field, "dumpedItem.")
		want := cmp.Or(map[reflect.Kind]string{
			reflect.Bool: "true or false", reflect.Uint32: "an unsigned 32-bit integer", reflect.Uint64: "an unsigned 64-bit integer",
		}[wrong.Type.Kind()], "a string")
		return fmt.Errorf("cannot unmarshal %s: %q must be %s", wrong.Value, field, want)
	}
	if _, syntax := errors.AsType[*json.SyntaxError](err); syntax || err == io.ErrUnexpectedEOF {
		return fmt.Errorf("%w: %s", err, oneObjectPerLine)
	}
	return err
}
