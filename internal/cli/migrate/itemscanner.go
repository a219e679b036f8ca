package migrate

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"strconv"
)

// An itemScanner reads the usual lines of an import without reflection and without copying them. It leaves all other
// lines to parseItemLine, which defines the format and explains errors.
type itemScanner struct {
	line       []byte
	input      bytes.Buffer // of line; the decoder reads a bytes.Buffer in place
	decoder    jsontext.Decoder
	key, value []byte // buffers for those that need decoding
}

// A fieldSet has a bit for each field of a line. A field and its variant in base64 have the same bit.
type fieldSet uint16

const (
	keyField fieldSet = 1 << iota
	valueField
	flagsField
	expiryField
	idField
	casField

	requiredFields = keyField | valueField
)

// allowRepeats saves the decoder a search, because scan notices repeated fields.
var allowRepeats = jsontext.AllowDuplicateNames(true)

// parse is parseItemLine. The item is valid until the next call, and while line is unchanged.
func (s *itemScanner) parse(line []byte) (movedItem, error) {
	if it, ok := s.scan(line); ok {
		return it, it.check()
	}
	return parseItemLine(line)
}

// scan reports false if the line is invalid or unusual.
func (s *itemScanner) scan(line []byte) (it movedItem, ok bool) {
	s.line, s.input = line, *bytes.NewBuffer(line)
	d := &s.decoder
	d.Reset(&s.input, allowRepeats)
	if begin, _ := d.ReadToken(); begin.Kind() != '{' {
		return it, false
	}
	var seen fieldSet
	for d.PeekKind() == '"' {
		field := s.scanField(&it)
		if field == 0 || seen&field != 0 {
			return it, false
		}
		seen |= field
	}
	end, _ := d.ReadToken()
	return it, end.Kind() == '}' && d.InputOffset() == int64(len(line)) && seen&requiredFields == requiredFields
}

// scanField reads the next field into it. It returns 0 if the field is invalid or unusual.
func (s *itemScanner) scanField(it *movedItem) (field fieldSet) {
	name, err := s.decoder.ReadValue()
	if err != nil {
		return 0
	}
	switch string(name) {
	case `"key"`:
		field = keyField
		it.key, err = s.text(&s.key)
	case `"key_base64"`:
		field = keyField
		it.key, err = s.binary(&s.key)
	case `"value"`:
		field = valueField
		it.value, err = s.text(&s.value)
	case `"value_base64"`:
		field = valueField
		it.value, err = s.binary(&s.value)
	case `"flags"`:
		field = flagsField
		var flags uint64
		flags, err = s.number(32)
		it.flags = uint32(flags)
	case `"expiry"`:
		field = expiryField
		it.expiry, err = s.expiry()
	case `"id"`:
		field = idField
		_, err = s.number(64)
	case `"cas"`:
		field = casField
		it.cas, err = s.number(64)
	}
	if err != nil {
		return 0
	}
	return field
}

// text reads a string. It uses buffer only if the string has escapes.
func (s *itemScanner) text(buffer *[]byte) ([]byte, error) {
	quoted, err := s.decoder.ReadValue()
	if err != nil {
		return nil, err
	}
	if quoted.Kind() == '"' && bytes.IndexByte(quoted, '\\') < 0 {
		end := int(s.decoder.InputOffset())
		return s.line[end-len(quoted)+1 : end-1], nil // unlike quoted, it outlasts the next read
	}
	*buffer, err = jsontext.AppendUnquote((*buffer)[:0], quoted)
	return *buffer, err
}

// binary reads a string in base64 into buffer.
func (s *itemScanner) binary(buffer *[]byte) ([]byte, error) {
	text, err := s.text(new([]byte))
	if err != nil {
		return nil, err
	}
	*buffer, err = base64.StdEncoding.AppendDecode((*buffer)[:0], text)
	return *buffer, err
}

func (s *itemScanner) number(bits int) (uint64, error) {
	digits, err := s.decoder.ReadValue()
	if err != nil {
		return 0, err
	}
	return strconv.ParseUint(string(digits), 10, bits)
}

func (s *itemScanner) expiry() (int64, error) {
	text, err := s.text(new([]byte))
	if err != nil {
		return 0, err
	}
	return parseItemExpiry(string(text))
}
