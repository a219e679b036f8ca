// Package packaged describes the systemd service of the Debian package, for the commands that write its data directory.
package packaged

import (
	"path/filepath"
	"strings"

	"weensydb/internal/base/textio"
)

// StateDir is the only place where the service can write data. It is a link to privateDir.
const StateDir = "/var/lib/weensydb"

const privateDir = "/var/lib/private/weensydb"

// StartCommands returns the indented lines that hand dir to the service and start it, or "" if dir is not within the
// service's directory. The service has a dynamic user, which cannot read what root has written.
func StartCommands(dir string) string {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return ""
	}
	for _, own := range []string{StateDir + "/", privateDir + "/"} {
		if strings.HasPrefix(dir+"/", own) {
			// The last slash makes chown follow the link.
			return "  " + textio.ShellJoin("chown", "-R", "--reference", own, dir+"/") + "\n  systemctl start weensydb"
		}
	}
	return ""
}
