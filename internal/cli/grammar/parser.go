// Package grammar configures kong for the command line and the prompt: flag decoding,
// parsing and help.
package grammar

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/alecthomas/kong"

	"weensydb"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/version"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
)

// IsFlag reports whether arg has the form of a flag.
func IsFlag(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// NewParser returns a parser for a grammar. Help goes to the session's output.
func NewParser(grammar any, s *session.Session, about string, options ...kong.Option) *kong.Kong {
	k := kong.Must(grammar, append([]kong.Option{
		kong.Name("weensydb"),
		kong.Description(about),
		kong.Writers(s.Stdout, s.Stderr),
		kong.Exit(func(int) { panic(helpPrinted{}) }),
		kong.Help(printHelp),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 100}),
		kong.ValueFormatter(describe),
		kong.KindMapper(reflect.String, kong.MapperFunc(decodeString)),
		kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(decodeDuration)),
		kong.Vars{
			"version":  version.String(),
			"timeout":  session.DefaultTimeout.String(),
			"patience": "10m", // of commands for which a server writes all that it has
			"listener": remote.DefaultWeensy,
			"memcache": remote.DefaultMemcache,
			"http":     remote.DefaultHTTP,
			"dir":      weensydb.DefaultConfig().Dir,
		},
	}, options...)...)
	if !s.Prompt { // its commands, and those of a transaction, use the settings of the command line
		addAccess(k.Model.Node, accessFlags(&s.Access))
	}
	k.Model.HelpFlag.Help = "Show this help."
	return k
}

// helpPrinted unwinds kong, which counts on its Exit function not to return.
type helpPrinted struct{}

// belowZero matches kong's answer to a number below zero where it may be a value.
var belowZero = lazyregexp.New(`^unknown flag -\d`)

// Parse parses a command line. done means that help or the version was printed. With an
// error, ctx may still hold the part that was parsed.
func Parse(k *kong.Kong, args []string) (ctx *kong.Context, done bool, err error) {
	defer func() {
		switch r := recover(); r.(type) {
		case nil:
		case helpPrinted:
			done = true
		default:
			panic(r)
		}
	}()
	ctx, err = k.Parse(args)
	if parseErr, ok := err.(*kong.ParseError); ok {
		ctx = parseErr.Context
	}
	if belowZero().MatchString(fmt.Sprint(err)) {
		err = errors.New("a value that starts with '-' must follow '--'")
	}
	return ctx, false, err
}
