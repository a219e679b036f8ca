package migrate

import (
	"cmp"
	"encoding/base64"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// lineOptions accept what other programs write, such as base64 with line breaks. They reject what decoding would
// change: a field that appears twice, and an unpaired surrogate.
var lineOptions = json.JoinOptions(
	jsonv1.DefaultOptionsV1(),
	jsontext.AllowDuplicateNames(false),
	jsontext.AllowInvalidUTF8(false),
	json.RejectUnknownMembers(true),
)

// The advice of error messages.
const (
	oneObjectPerLine = "write one JSON object per line, ended by LF or CRLF"
	unambiguous      = "give each field once, and write binary data as key_base64 or value_base64"
)

// hasKey reports whether an invalid line is still recognizable as that of an item.
func hasKey(line []byte) bool {
	var fields struct {
		Key    jsontext.Value `json:"key"`
		Base64 jsontext.Value `json:"key_base64"`
	}
	err := jsonv1.Unmarshal(line, &fields)
	return err == nil && (fields.Key != nil || fields.Base64 != nil)
}

// decodeLine decodes a line of an import. After an unknown or invalid field, it still decodes the others.
// Its errors describe the file, without Go's type names.
func decodeLine(line []byte, to any) error {
	err := json.Unmarshal(line, to, lineOptions)
	if syntax, ok := errors.AsType[*jsonv1.SyntaxError](err); ok {
		if jsonv1.Valid(line) {
			return fmt.Errorf("%w near byte %d: %s", err, syntax.Offset, unambiguous)
		}
		return fmt.Errorf("%w: %s", err, oneObjectPerLine)
	}
	wrong, ok := errors.AsType[*jsonv1.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	if wrong.Field == "" {
		return fmt.Errorf("cannot unmarshal %s: %s", wrong.Value, oneObjectPerLine)
	}
	field := strings.TrimPrefix(wrong.Field, "dumpedItem.")
	if corrupt, ok := errors.AsType[base64.CorruptInputError](err); ok {
		return fmt.Errorf("%q: %w", field, corrupt)
	}
	want := map[reflect.Kind]string{
		reflect.Bool:   "true or false",
		reflect.Uint32: "an unsigned 32-bit integer",
		reflect.Uint64: "an unsigned 64-bit integer",
	}[wrong.Type.Kind()]
	return fmt.Errorf("cannot unmarshal %s: %q must be %s", wrong.Value, field, cmp.Or(want, "a string"))
}
