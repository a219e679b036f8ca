package grammar

import (
	"reflect"
	"slices"

	"github.com/alecthomas/kong"

	"weensydb/internal/cli/session"
)

// accessFlags returns the TLS and login flags, bound to a. All commands share them: if each
// embedded its own, building the parser would take three times as long.
func accessFlags(a *session.Access) []*kong.Flag {
	flags := struct {
		kong.Plugins `envprefix:"WEENSYDB_" set:"password=WEENSYDB_PASSWORD" group:"TLS and login:"`
	}{kong.Plugins{a}}
	return kong.Must(&flags, kong.NoDefaultHelp(), kong.KindMapper(reflect.String, kong.MapperFunc(decodeString))).Model.Flags
}

// addAccess gives the flags to each command that has --server.
func addAccess(command *kong.Node, access []*kong.Flag) {
	if i := slices.IndexFunc(command.Flags, func(f *kong.Flag) bool { return f.Name == "server" }); i >= 0 {
		command.Flags = slices.Insert(command.Flags, i+1, access...)
	}
	for _, below := range command.Children {
		addAccess(below, access)
	}
}
