package setup

import (
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/textio"
)

// An accessChange is what an installation does to the users of a node.
type accessChange struct {
	keepsFile bool     // the auth file was edited by hand, and the bundle has no change for it
	widened   []string // see widenedAccess
	removed   []string
	lockedOut []string // users that no description has made, and that lose their access or their password
	path      string   // of the auth file in use
}

// keepsUsers reports whether an auth file that was edited by hand can stay, so that it does not block a renewal.
func (in *installation) keepsUsers() bool {
	isUnchanged := in.next.has(usersPath) && in.previous.holds(usersPath, in.next.text(usersPath))
	return isUnchanged && !in.Replace && slices.Contains(in.edited, usersPath)
}

// surveyUsers compares the auth file in use with that of the bundle.
func (in *installation) surveyUsers() error {
	if in.current.text("auth-file") == "" {
		return nil
	}
	path, text := in.inUse("auth-file", usersPath)
	old, err := auth.ParseUsers(text)
	if err != nil {
		return fmt.Errorf("cannot tell which users would lose their access: %s: %w; correct or delete that file",
			path, err)
	}
	next, err := auth.ParseUsers(in.next.text(usersPath))
	if err != nil {
		return fmt.Errorf("the bundle's %s: %w", usersPath, err)
	}
	if in.keepsUsers() {
		in.users.keepsFile = true
		isUsers := func(path string) bool { return path == usersPath }
		in.edited, in.changed = slices.DeleteFunc(in.edited, isUsers), slices.DeleteFunc(in.changed, isUsers)
		return nil
	}
	in.users = accessChange{path: path, widened: widenedAccess(old, next)}
	isGenerated := in.previous.holds(path, text)
	for _, user := range old {
		kept := findUser(next, user.Name)
		if kept == nil {
			in.users.removed = append(in.users.removed, user.Name)
		}
		losesAccess := kept == nil || user.Hash != nil && !samePassword(&user, kept) ||
			user.Hash == nil && kept.Certificate != "" && kept.Certificate != user.Certificate
		if losesAccess && !isGenerated {
			in.users.lockedOut = append(in.users.lockedOut, user.Name)
		}
	}
	return nil
}

// checkUsers asks for consent before a user that no description has made loses its access or its password.
func (in *installation) checkUsers() error {
	lockedOut := in.users.lockedOut
	isUnconfirmed := func(name string) bool { return !slices.Contains(in.RemoveUsers, name) }
	if !slices.ContainsFunc(lockedOut, isUnconfirmed) {
		return nil
	}
	list := strings.ReplaceAll(strings.Join(lockedOut, "\n"), ",", `\,`) // as the flag splits its value
	return fmt.Errorf("these users of %s would lose their access or their password: %s; add them to the "+
		"description, or confirm with --remove-users %s",
		in.users.path, strings.Join(lockedOut, ", "), textio.ShellJoin(strings.ReplaceAll(list, "\n", ",")))
}

// describeAccess adds the changes of users and listeners to the report.
func (in *installation) describeAccess() {
	for _, address := range listenAddresses(in.next.text(proxyPath)) {
		if !address.Addr().IsLoopback() && !slices.Contains(in.proxyAddresses, address) {
			in.tell("the proxy now listens on %s, for anyone who can connect", address)
		}
	}
	if len(in.users.removed) > 0 {
		in.tell("removed users: %s", strings.Join(in.users.removed, ", "))
	}
	for _, change := range in.users.widened {
		in.tell("%s", change)
	}
	if in.users.keepsFile {
		in.warn("%s: kept %s, which was edited by hand; move its users into the description, and add --replace",
			in.next.Machine, usersPath)
	}
}
