// Package version names the version of this build.
package version

import "cmp"

// Source is the version that the source tree declares.
const Source = "0.5.0"

// stamp is set by release builds: -ldflags "-X weensydb/internal/version.stamp=1.2.3".
var stamp string

// String returns the stamped version, or Source if the build has none.
func String() string { return cmp.Or(stamp, Source) }
