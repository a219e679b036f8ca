package memcached

import (
	"errors"
	"fmt"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

const maxConfigSize = 256 << 10 // bytes

func (s *settings) readConfig(u use) {
	text, err := textio.ReadFile(u.value, maxConfigSize)
	if err != nil {
		s.wrong(u.label, err)
		return
	}
	s.applyConfig(textio.Excerpt(u.value, exit.MaxExcerpt), text)
}

// applyConfig applies a file in the format of Debian's memcached.conf: flags as a shell
// would split them, comments, and the directive logfile. Like Debian's start scripts, it
// skips -d and -h.
func (s *settings) applyConfig(name, text string) {
	number := 0
	for line := range strings.Lines(text) {
		number++
		place := fmt.Sprintf("%s:%d", name, number)
		words, err := splitWords(line)
		switch {
		case err != nil:
			s.wrong(place, err)
		case len(words) == 0:
		case words[0] == "logfile" && len(words) > 1:
			s.logFile = strings.Join(words[1:], " ")
		case !strings.HasPrefix(words[0], "-"):
			s.wrong(place, fmt.Errorf("%s: expected a flag or 'logfile FILE'", textio.Excerpt(words[0], exit.MaxExcerpt)))
		default:
			uses, mistakes := getopt(words, place+": ")
			s.mistakes = append(s.mistakes, mistakes...)
			for _, u := range uses {
				switch {
				case u.flag.long == "config":
					s.wrong(u.label, errors.New("not allowed in a file"))
				case u.flag.short == 'd' || u.flag.short == 'h':
					s.skipped = append(s.skipped, u)
				default:
					s.apply(u)
				}
			}
		}
	}
}

// splitWords splits a line as a shell does, with quotes and backslashes, up to an unquoted #.
// It refuses what a shell would expand.
func splitWords(line string) (words []string, err error) {
	var word []byte
	var quote byte
	inWord := false
	line = strings.TrimRight(line, "\r\n")
	for i := 0; i < len(line); i++ {
		switch c := line[i]; {
		case quote != 0 && c == quote:
			quote = 0
		case quote == '\'':
			word = append(word, c)
		case c == '$' || c == '`':
			return nil, errors.New("variables and commands are not expanded: write the value, or put it in single quotes")
		case c == '\\' && i+1 < len(line) && (quote == 0 || strings.IndexByte("\"\\$`", line[i+1]) >= 0):
			i++
			word, inWord = append(word, line[i]), true
		case quote != 0:
			word = append(word, c)
		case c == '\'' || c == '"':
			quote, inWord = c, true
		case c == '#':
			i = len(line)
		case c != ' ' && c != '\t':
			word, inWord = append(word, c), true
		case inWord:
			words, word, inWord = append(words, string(word)), word[:0], false
		}
	}
	if quote != 0 {
		return nil, errors.New("unterminated quote")
	}
	if inWord {
		words = append(words, string(word))
	}
	return words, nil
}
