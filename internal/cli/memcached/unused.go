package memcached

import (
	"slices"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
)

// noteUnusedFlags adds a notice for each flag that the others make ineffective.
func (s *settings) noteUnusedFlags() {
	ownPorts := len(s.listen) > 0 && !slices.ContainsFunc(s.listen, func(a address) bool { return a.port == defaultPort || a.port == s.port })
	for _, rule := range []struct {
		applies      bool
		flag, notice string
	}{
		{s.socket == "", "unix-mask", "-a has no effect without -s"},
		{s.socket != "" && s.port != 0, "port", "-p has no effect: -s disables TCP"},
		{s.socket == "" && ownPorts, "port", "-p has no effect: every address of -l has its own port"},
		{s.http == "", "rpc", "--rpc has no effect without --http"},
		{s.http == "", "insecure", "--insecure has no effect without --http"},
	} {
		if rule.applies && slices.Contains(s.given, rule.flag) {
			s.notices = append(s.notices, rule.notice)
		}
	}
	for _, u := range s.skipped {
		if u.flag.short != 'd' || !s.daemon {
			s.notices = append(s.notices, u.label+" has no effect in a file, as with Debian's start scripts")
		}
	}
}

// unreadVariables returns a warning that names the variables which look like settings and are not read.
func (s *settings) unreadVariables(environ []string) []string {
	names := slices.DeleteFunc(serve.Variables(environ), func(name string) bool {
		return name == portFileVariable && s.socket == "" || name == "MEMCACHED_SASL_PWDB" && s.sasl && !slices.Contains(s.given, "auth-file")
	})
	if s.sasl && slices.ContainsFunc(environ, func(entry string) bool { return strings.HasPrefix(entry, "SASL_CONF_PATH=") }) {
		names = append(names, "SASL_CONF_PATH")
	}
	if len(names) == 0 {
		return nil
	}
	list := textio.Excerpt(strings.Join(names, ", "), 4*exit.MaxExcerpt)
	return []string{"these environment variables have no effect with this command line: " + list}
}
