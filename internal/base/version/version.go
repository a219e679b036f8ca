// Package version names the version of this build.
package version

import (
	"cmp"
	"strings"
)

// Source is the version that the source tree declares.
const Source = "0.9.0"

// Released is true in the commit that is release Source, and false in the commits that lead to it.
const Released = false

// stamp is set by release builds: -ldflags "-X weensydb/internal/base/version.stamp=1.2.3".
var stamp string

// String returns the stamped version, or Source if the build has none.
func String() string { return cmp.Or(stamp, Source) }

// Protocol returns the reply to the version command. It begins with the version of memcached whose protocol
// is spoken, by which clients decide what to send. It omits a suffix such as -rc.1 or +git, because some
// clients require three numbers at the end.
func Protocol() string {
	release, _, _ := strings.Cut(String(), "+")
	release, _, _ = strings.Cut(release, "-")
	return "1.6.45-weensydb-" + release
}
