package memcached

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// A use is one occurrence of a flag.
type use struct {
	flag  *flag
	value string
	place string // for messages: "memcached.conf:3: ", or "" on the command line
	label string // place and flag: "memcached.conf:3: -m 64"
}

// getopt splits arguments as getopt_long does, and reports every error. Unlike memcached,
// it rejects arguments that are not flags. place starts each label.
func getopt(args []string, place string) (uses []use, mistakes []error) {
	wrong := func(arg string, err error) {
		mistakes = append(mistakes, fmt.Errorf("%s%s: %w", place, textio.Excerpt(arg, exit.MaxExcerpt), err))
	}
	// add records a flag. Unless its value is attached, the next argument is the value.
	add := func(f *flag, name, value string, attached bool) {
		if f.value != "" && !attached {
			if len(args) == 0 {
				wrong(name, errors.New("missing value"))
				return
			}
			value, args = args[0], args[1:]
		}
		value = strings.TrimLeft(value, " \t\r\n") // as memcached does, so "-m 64" can be one argument
		uses = append(uses, use{f, value, place, place + textio.Excerpt(strings.TrimSpace(name+" "+value), exit.MaxExcerpt)})
	}
	for flagsEnded := false; len(args) > 0; {
		arg := args[0]
		args = args[1:]
		switch {
		case flagsEnded || len(arg) < 2 || arg[0] != '-':
			wrong(arg, errors.New("unexpected argument: memcached accepts only flags"))
		case arg == "--":
			flagsEnded = true
		case arg[1] == '-':
			name, value, attached := strings.Cut(arg, "=")
			f, err := findLong(name[2:])
			switch {
			case err != nil:
				wrong(name, err)
			case attached && f.value == "" && f.short != 'v': // --verbose=N counts once
				wrong(arg, errors.New("takes no value"))
			default:
				add(f, name, value, attached)
			}
		default:
			for rest := arg[1:]; rest != ""; {
				letter, size := utf8.DecodeRuneInString(rest)
				name := "-" + rest[:size]
				rest = rest[size:]
				i := slices.IndexFunc(flags, func(f flag) bool { return f.short == letter && letter != 0 })
				switch {
				case i < 0:
					wrong(name, errUnknown)
					rest = ""
				case flags[i].value == "":
					add(&flags[i], name, "", false)
				default:
					add(&flags[i], name, rest, rest != "")
					rest = ""
				}
			}
		}
	}
	return uses, mistakes
}

var errUnknown = errors.New("unknown flag: see 'weensydb memcached --help'")

// findLong finds a flag by its long name. memcached's flags may be abbreviated. WeensyDB's
// may not, so that they make none of those abbreviations ambiguous.
func findLong(name string) (*flag, error) {
	var found *flag
	var candidates []string
	for i := range flags {
		switch f := &flags[i]; {
		case name == "":
		case f.long == name:
			return f, nil
		case f.short != 0 && strings.HasPrefix(f.long, name):
			found, candidates = f, append(candidates, "--"+f.long)
		}
	}
	switch len(candidates) {
	case 0:
		return nil, errUnknown
	case 1:
		return found, nil
	}
	return nil, fmt.Errorf("ambiguous flag: could be %s", strings.Join(candidates, " or "))
}
