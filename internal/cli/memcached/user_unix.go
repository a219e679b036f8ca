//go:build unix

package memcached

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"

	"weensydb/internal/cli/exit"
)

// switchUser gives up root, with its groups, for the named user. As in memcached, a process
// that is not root keeps its user. notice is what the operator should know, if anything.
func switchUser(name string) (notice string, err error) {
	root := os.Getuid() == 0 || os.Geteuid() == 0
	if name == "" {
		if root {
			notice = "running as root: use -u to name an unprivileged user, or -u root to confirm"
		}
		return notice, nil
	}
	u, err := user.Lookup(name)
	if !root {
		if err != nil || u.Uid != strconv.Itoa(os.Getuid()) {
			notice = fmt.Sprintf("-u %s applies only when started as root: running as user ID %d", name, os.Getuid())
		}
		return notice, nil
	}
	if err != nil {
		return "", exit.Misused("-u %s: %w", name, err)
	}
	uid, uidErr := strconv.Atoi(u.Uid)
	gid, gidErr := strconv.Atoi(u.Gid)
	if err = errors.Join(uidErr, gidErr); err == nil && uid != 0 {
		// Each call applies to all threads. The user comes last, because the others need root.
		if err = syscall.Setgroups(nil); err == nil {
			err = syscall.Setgid(gid)
		}
		if err == nil {
			err = syscall.Setuid(uid)
		}
	}
	if err != nil {
		return "", fmt.Errorf("-u %s: cannot switch to this user: %w", name, err)
	}
	return "", nil
}
