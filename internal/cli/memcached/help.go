package memcached

import (
	"fmt"
	"strings"

	"weensydb/internal/base/textio"
)

const about = `Usage: weensydb memcached [flags]

Run a server with memcached's command line. It is a cache unless --dir is given, and opens only the
listeners that the flags name. If the program is named memcached, it runs this command. Changed
certificates, users and quotas are reloaded, also on SIGHUP.

It takes no settings from WEENSYDB_ variables, and refuses to start if one of them asks for a
protection that the flags do not provide. The command line overrides the file of --config. Only a
-d on the command line starts a daemon, and only a daemon writes to the file's logfile.

With -Z, an address of -l may start with notls: (no TLS), btls: (no client certificate) or mtls:
(client certificate required). A further prefix proto[ascii]:, proto[binary]: or proto[negotiating]:
overrides -B. ssl_verify_mode and ssl_min_version also apply to --http. If an mtls: listener
requires a certificate and --http does not, the console and the RPC API are off without --rpc.
In a user:password file, USER@HOST with the server's host name also admits a login as USER.

Flags:
`

// help describes every flag and extended option. Its first line is the version, as in memcached.
func help() string {
	var honored, options strings.Builder
	var ignored, refused []string
	list := func(t treatment, names ...string) {
		if t.ignored != "" {
			ignored = append(ignored, names...)
		} else {
			refused = append(refused, names...)
		}
	}
	for _, f := range flags {
		switch {
		case f.apply == nil:
			list(f.treatment, "-"+string(f.short))
		case f.short == 0:
			fmt.Fprintf(&honored, "      %-22s%s\n", "--"+f.long+" "+f.value, f.help)
		default:
			fmt.Fprintf(&honored, "  -%c, %-22s%s\n", f.short, "--"+f.long+" "+f.value, f.help)
		}
	}
	for _, g := range extended {
		if g.apply == nil {
			list(g.treatment, strings.Fields(g.names)...)
			continue
		}
		for name := range strings.FieldsSeq(g.names) {
			fmt.Fprintf(&options, "  %-26s%s\n", name, g.help)
		}
	}
	const width = 101 // with the line feed
	return versionLine() + about + honored.String() +
		"\nExtended options, as -o NAME=VALUE:\n" + options.String() +
		"\nAccepted without effect, with a notice:\n" + textio.Wrap("  ", strings.Join(ignored, " "), width) +
		"\nRefused:\n" + textio.Wrap("  ", strings.Join(refused, " "), width)
}
