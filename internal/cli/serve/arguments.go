package serve

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
	"github.com/alecthomas/kong"

	"weensydb/internal/cli/grammar"
)

// CheckArguments removes unknown flags and stray arguments from a serve command line and
// returns an error for each. kong would stop at the first and hide the others, and any
// invalid values. Other command lines are returned unchanged.
func CheckArguments(k *kong.Kong, args []string) (sound []string, mistakes []error) {
	i := slices.IndexFunc(args, func(arg string) bool { return !grammar.IsFlag(arg) })
	if i < 0 || args[i] != "serve" {
		return args, nil
	}
	flags := flagsOf(k, "serve")
	sound = slices.Clone(args[:i+1])
	for i++; i < len(args); i++ {
		name, _, valued := strings.Cut(args[i], "=")
		known := slices.IndexFunc(flags, func(f *kong.Flag) bool { return name == "--"+f.Name || name == "-"+string(f.Short) })
		next := !valued && i+1 < len(args) && !grammar.IsFlag(args[i+1]) // a value may follow
		switch {
		case !grammar.IsFlag(name):
			mistakes = append(mistakes, fmt.Errorf("%s: unexpected argument: serve accepts only flags", args[i]))
		case known < 0:
			mistakes = append(mistakes, fmt.Errorf("%s: unknown flag%s", name, cmp.Or(similar(name, flags), ": see 'weensydb serve --help'")))
			if next {
				i++
			}
		case valued || flags[known].IsBool():
			sound = append(sound, args[i])
		case next:
			sound = append(sound, args[i], args[i+1])
			i++
		default:
			mistakes = append(mistakes, fmt.Errorf("%s: missing value", name))
		}
	}
	return sound, mistakes
}

// flagsOf lists the flags that a command accepts.
func flagsOf(k *kong.Kong, command string) []*kong.Flag {
	flags := k.Model.Flags
	for _, c := range k.Model.Children {
		if c.Name == command {
			flags = slices.Concat(flags, c.Flags)
		}
	}
	return flags
}

// similar suggests the closest flag that is at most two edits from name.
func similar(name string, flags []*kong.Flag) (hint string) {
	best := 3
	for _, flag := range flags {
		long := "--" + flag.Name
		if len(name) <= 3 || len(name) > len(long)+2 {
			continue
		}
		if d := levenshtein.ComputeDistance(long, name); d < best {
			best, hint = d, "; did you mean "+long+"?"
		}
	}
	return hint
}
