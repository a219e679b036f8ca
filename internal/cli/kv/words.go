package kv

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/session"
)

// Limits of the commands that txn and cli read.
const (
	maxCommandText = 64 << 20 // bytes of a txn script, or of a line of cli
	maxWords       = 64       // of a command
	maxWord        = 4 << 10  // bytes of a word that is not a value
)

var (
	errManyWords = fmt.Errorf("more than %d words: put a value with spaces in quotes", maxWords)
	errLongWord  = fmt.Errorf("a word that is not a value has more than %d bytes", maxWord)
	errQuote     = errors.New("unterminated quote")
	errEscape    = errors.New(`a backslash must be followed by n, r, t, 0, a quote, a backslash or a space`)
)

// commandOf returns the command in a line of a script, or "" for a blank line or a
// comment. Spaces at the end are left to splitWords, since they may belong to a value.
func commandOf(line string) string {
	line = strings.TrimLeftFunc(strings.TrimPrefix(line, textio.BOM), unicode.IsSpace)
	if strings.HasPrefix(line, "#") {
		return ""
	}
	return strings.TrimRight(line, "\r\n")
}

// hasCRLineEnds reports whether the lines of a script end in CR alone. In a script that
// is one valid command as it stands, a CR separates words or is part of a value.
func hasCRLineEnds(script string) bool {
	if strings.Contains(script, "\n") || !strings.Contains(script, "\r") {
		return false
	}
	words, err := splitWords(commandOf(script))
	if err != nil || len(words) == 0 || checkWords(words) != nil {
		return true
	}
	var parsed promptGrammar
	_, _, err = grammar.Parse(grammar.NewParser(&parsed, &session.Session{Stdout: io.Discard, Stderr: io.Discard}, ""), words)
	return err != nil || len(parsed.Get.Keys) > 1 // get would take the following lines for keys
}

// checkWords keeps long words from kong, which would spend seconds looking for a
// similar command or flag.
func checkWords(words []string) error {
	takesValue := slices.Contains([]string{"set", "add", "cas", "send"}, words[0])
	for i, word := range words {
		if len(word) > maxWord && (!takesValue || grammar.IsFlag(word) && !slices.Contains(words[:i], "--")) {
			return errLongWord
		}
	}
	return nil
}

// splitWords cuts a line typed at the prompt into words, as a shell does.
// Within single quotes everything is meant as it stands. A backslash makes the
// next character an ordinary one, and n, r, t and 0 a line feed, a carriage return,
// a tab and a NUL.
func splitWords(line string) ([]string, error) {
	var words []string
	var word strings.Builder
	within, begun := byte(0), false // the quote that is open; a word has begun
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case len(words) == maxWords && !isBlank(c):
			return nil, errManyWords
		case c == '\\' && within != '\'':
			i++
			escaped, ok := unescape(line, i)
			if !ok {
				return nil, errEscape
			}
			word.WriteByte(escaped)
			begun = true
		case c == within && within != 0:
			within = 0
		case within == 0 && (c == '"' || c == '\''):
			within, begun = c, true
		case within == 0 && isBlank(c):
			if begun {
				words = append(words, word.String())
			}
			word.Reset()
			begun = false
		default:
			word.WriteByte(c)
			begun = true
		}
	}
	if within != 0 {
		return nil, errQuote
	}
	if begun {
		words = append(words, word.String())
	}
	return words, nil
}

func isBlank(c byte) bool { return c == ' ' || c == '\t' || c == '\r' || c == '\n' }

// unescape gives the character that line[i] means after a backslash.
func unescape(line string, i int) (c byte, ok bool) {
	if i >= len(line) {
		return 0, false
	}
	switch c := line[i]; c {
	case 'n':
		return '\n', true
	case 'r':
		return '\r', true
	case 't':
		return '\t', true
	case '0':
		return 0, true
	case '\\', '"', '\'', ' ':
		return c, true
	}
	return 0, false
}
