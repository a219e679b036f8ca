// Package user implements the user command, which edits a server's auth file.
package user

import (
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
)

// Command groups the subcommands of user.
type Command struct {
	Add    addCommand    `cmd:"" group:"Commands:" help:"Add a user, or change the password or rights of one."`
	List   listCommand   `cmd:"" group:"Commands:" help:"List the users with their rights and key prefixes."`
	Remove removeCommand `cmd:"" group:"Commands:" help:"Remove a user."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `These commands edit the file that 'weensydb serve --auth-file' reads. A running server applies the changes within about a second.

  weensydb user add admin --auth-file users --rights read,write,admin
  weensydb user add shop --auth-file users --prefix shop: <password.txt
  weensydb user list --auth-file users

See docs/security.md.`
}

type addCommand struct {
	Name string `arg:"" help:"The user's name."`
	File
	Rights       *string  `env:"-" placeholder:"LIST" help:"Any of read, write and admin, separated by commas. Default: read,write, or the user's current rights."`
	Prefix       []string `env:"-" placeholder:"P" sep:"none" help:"Limit the user to keys, locks and mailboxes that start with P. Repeatable; * means all. Default: all, or the user's current prefixes."`
	KeepPassword bool     `env:"-" xor:"password" help:"Change only the rights or prefixes of an existing user."`
	NoPassword   bool     `env:"-" xor:"password" help:"Set no password: the user logs in with a client certificate whose common name is NAME."`
}

// Help returns the detailed help text.
func (*addCommand) Help() string {
	return `The password is read from the terminal, or else from standard input. The file is created if it does not exist.`
}

func (c *addCommand) Run(s *session.Session) error {
	before, err := c.read(true)
	if err != nil {
		return err
	}
	old := before.find(c.Name)
	if _, err := c.entry(old); err != nil { // before asking for a password
		return err
	}
	hash, err := c.hash(s, old)
	if err != nil {
		return err
	}
	var e auth.Entry
	err = c.edit(true, func(u *users) (err error) {
		old = u.find(c.Name)
		e, err = c.entry(old)
		if e.Hash = hash; c.KeepPassword {
			if old == nil {
				return c.noUser(c.Name)
			}
			e.Hash = old.Hash
		}
		u.put(old, e.String())
		return err
	})
	if slices.ContainsFunc(c.Prefix, func(p string) bool { return strings.Contains(p, ",") }) {
		fmt.Fprintln(s.Stderr, "weensydb: note: a comma is part of a prefix; repeat --prefix to give several")
	} else if warning := e.Warning(); err == nil && warning != "" {
		fmt.Fprintln(s.Stderr, "weensydb: warning:", warning)
	}
	verb := "added"
	if old != nil {
		verb = "updated"
	}
	return s.Say(fmt.Sprintf("%s %s", verb, describe(e)), err)
}

// entry returns the new user without a password. What no flag sets stays as in old, so that
// changing a password does not widen a user's rights.
func (c *addCommand) entry(old *auth.Entry) (e auth.Entry, err error) {
	e = auth.Entry{Name: c.Name, Grant: auth.Grant{Rights: auth.Read | auth.Write}}
	if old != nil {
		e.Grant, e.Certificate = old.Grant, old.Certificate
	}
	if c.NoPassword && e.Certificate == auth.NoCertificate {
		return e, exit.Refused("%s accepts no certificate, and so needs a password; see %s", c.Name, c.AuthFile)
	}
	if c.Rights != nil {
		if e.Rights, err = auth.ParseRights(*c.Rights); err != nil {
			return e, exit.Misused("--rights: %w", err)
		}
	}
	if slices.Equal(c.Prefix, []string{"*"}) {
		e.Prefixes = nil
	} else if c.Prefix != nil {
		e.Prefixes = c.Prefix
	}
	if err := e.Validate(); err != nil {
		return e, exit.Misused("%w", err)
	}
	return e, nil
}

// hash asks for the password. An unchanged one keeps its hash, so that the server keeps the
// user's connections open.
func (c *addCommand) hash(s *session.Session, old *auth.Entry) (*auth.Hash, error) {
	if c.NoPassword || c.KeepPassword {
		return nil, nil
	}
	password, err := readPassword(s, c.Name)
	if err != nil {
		return nil, err
	}
	if warning := auth.PasswordWarning(password); warning != "" {
		fmt.Fprintf(s.Stderr, "weensydb: warning: the password %s, which is part of it\n", warning)
	}
	if old != nil && old.Hash != nil && old.Hash.Matches([]byte(password)) {
		return old.Hash, nil
	}
	return auth.NewHash([]byte(password), auth.DefaultCost), nil
}

type removeCommand struct {
	Name string `arg:"" help:"The user's name."`
	File
}

func (c *removeCommand) Run(s *session.Session) error {
	return s.Say("removed "+c.Name, c.edit(false, func(u *users) error {
		e := u.find(c.Name)
		if e == nil {
			return c.noUser(c.Name)
		}
		u.remove(e)
		return nil
	}))
}

type listCommand struct {
	Name string `arg:"" optional:"" help:"List only this user."`
	File
	listing.Format
}

func (c *listCommand) Run(s *session.Session) error {
	u, err := c.read(false)
	if err != nil {
		return err
	}
	if c.Name != "" && u.find(c.Name) == nil {
		return c.noUser(c.Name)
	}
	list := c.Array(s.Stdout)
	for _, e := range u.entries {
		if c.Name != "" && e.Name != c.Name {
			continue
		}
		if warning := e.Warning(); warning != "" {
			fmt.Fprintf(s.Stderr, "weensydb: warning: line %d: %s\n", e.Line, warning)
		}
		if err := list.Add(describe(e)); err != nil {
			return err
		}
	}
	return list.End(nil)
}

// description is an entry of user list.
type description struct {
	Name     string   `json:"name"`
	Rights   []string `json:"rights"`
	Prefixes []string `json:"prefixes"`
	Password bool     `json:"password"`
}

func describe(e auth.Entry) description {
	return description{e.Name, e.Rights.Names(), append([]string{}, e.Prefixes...), e.Hash != nil}
}

func (d description) String() string {
	text := d.Name + ": " + strings.Join(d.Rights, ",") + " on all keys"
	if len(d.Prefixes) > 0 {
		text = d.Name + ": " + strings.Join(d.Rights, ",") + " on prefix " + strings.Join(d.Prefixes, " ")
	}
	if !d.Password {
		text += " (certificate only)"
	}
	return textio.Line(text)
}
