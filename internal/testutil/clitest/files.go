package clitest

import (
	"encoding/binary"
	"unicode/utf16"

	"weensydb/internal/base/textio"
	"weensydb/internal/testutil"
)

// InputFile returns the name of a temporary file with the given content.
var InputFile = testutil.TempFile

// Encodings convert text to the encodings with a byte order mark that input files may
// have.
var Encodings = map[string]func(string) string{
	"UTF-8": func(s string) string { return textio.BOM + s },
	"UTF-16": func(s string) string {
		b, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(textio.BOM+s)))
		return string(b)
	},
}
