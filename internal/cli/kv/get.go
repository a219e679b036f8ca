package kv

import (
	"cmp"
	"errors"
	"strconv"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
)

type getCommand struct {
	session.Target
	listing.Format
	Keys []string `arg:"" name:"KEY" help:"One or more keys."`
}

func (*getCommand) Help() string {
	return `With one key, the value is printed byte for byte. On a terminal, control characters are escaped and a newline is added.

With several keys, each gets a line: the key, a space, and either the value in double quotes with escapes or NOT_FOUND. The keys are read one after another; use a transaction to read them atomically. The exit code is 1 if any key is missing.`
}

func (c *getCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err == nil {
		err = conn.AcceptKeys(c.Keys...)
	}
	if err != nil {
		return err
	}
	if len(c.Keys) > 1 || c.JSON {
		return c.list(s, conn)
	}
	value, err := conn.Get(c.Keys[0])
	if err != nil {
		return err
	}
	return session.PrintValue(s.Stdout, value, s.Newline)
}

// list prints an entry for each key; in a transaction, at commit.
func (c *getCommand) list(s *session.Session, conn *remote.Client) error {
	out := c.Array(s.Stdout)
	var result error
	left := c.Keys
	err := conn.Lookup(c.Keys, func(value []byte, found bool) error {
		entry := valueEntry{Key: listing.KeyOf(left[0]), Found: found, value: value}
		left = left[1:]
		if found {
			entry.Value, entry.ValueBase64 = migrate.TextOrBytes(value)
		} else {
			result = &exit.Failure{Code: exit.CodeRefused} // the entry says why
		}
		if err := out.Add(entry); err != nil || len(left) > 0 {
			return err
		}
		return out.End(nil)
	})
	if err != nil && !errors.Is(err, remote.ErrQueued) {
		return out.End(err)
	}
	return cmp.Or(err, result)
}

// A valueEntry is the result for one key.
type valueEntry struct {
	listing.Key
	Found       bool    `json:"found"`
	Value       *string `json:"value,omitempty"`
	ValueBase64 []byte  `json:"value_base64,omitempty"`
	value       []byte
}

func (e valueEntry) String() string {
	if !e.Found {
		return e.Key.String() + " " + remote.NotFound
	}
	return e.Key.String() + " " + strconv.QuoteToGraphic(string(e.value))
}
