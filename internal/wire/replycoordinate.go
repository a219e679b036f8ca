package wire

import (
	"encoding/base64"
	"strconv"
	"strings"
)

// AppendNumbers appends a reply that is a word and numbers: "LOCKED 17 5000 0".
func AppendNumbers(dst []byte, word string, numbers ...uint64) []byte {
	dst = append(dst, word...)
	for _, n := range numbers {
		dst = strconv.AppendUint(append(dst, ' '), n, 10)
	}
	return append(dst, "\r\n"...)
}

// AppendHeld appends a line of the list of prepared transactions: HELD NAME AGE_MS [KEY].
// A key with a space or a line end is sent in base64, followed by the word b.
func AppendHeld(dst []byte, name string, age uint64, key string) []byte {
	dst = strconv.AppendUint(append(append(append(dst, "HELD "...), name...), ' '), age, 10)
	if strings.ContainsAny(key, " \r\n") {
		dst = append(base64.StdEncoding.AppendEncode(append(dst, ' '), []byte(key)), " b"...)
	} else if key != "" {
		dst = append(append(dst, ' '), key...)
	}
	return append(dst, "\r\n"...)
}
