package kv

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"weensydb/internal/base/quantity"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
)

// never is how ttl prints, and how a user may write, the absence of an expiry.
const never = "never"

// A timeToLive is the TTL of an item on the command line. 0 means no expiry.
type timeToLive time.Duration

// Decode implements kong.MapperValue.
func (t *timeToLive) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("duration")
	if err != nil {
		return err
	}
	return t.parse(token.String())
}

func (t *timeToLive) parse(text string) error {
	if *t = 0; text == never {
		return nil
	}
	d, err := quantity.Duration(text)
	if err == nil && d == 0 && strings.ContainsAny(text, "123456789") { // below a nanosecond
		if d = 1; strings.Contains(text, "-") {
			d = -1
		}
	}
	if err == nil && d < 0 {
		err = errors.New("a TTL must not be negative")
	}
	if err != nil {
		return fmt.Errorf("%q: %w", text, err)
	}
	*t = timeToLive(d)
	return nil
}

type touchCommand struct {
	session.Target
	Key string     `arg:"" name:"KEY" help:"The key."`
	TTL timeToLive `arg:"" name:"TTL" help:"Time to live from now, such as 90s, 12h or 7d; 0 or 'never' removes the expiry."`
}

func (c *touchCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	return s.Say(conn.Touch(c.Key, time.Duration(c.TTL)))
}

type ttlCommand struct {
	session.Target
	Key string `arg:"" name:"KEY" help:"The key."`
}

func (*ttlCommand) Help() string {
	return "Prints the remaining seconds, or 'never' if the item does not expire. A missing key is NOT_FOUND, with exit code 1."
}

func (c *ttlCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	queued := conn.Transaction != nil
	return conn.TTL(c.Key, func(seconds int64, found bool) error {
		switch {
		case !found && queued: // a miss does not fail a transaction
			return s.Say(remote.NotFound, nil)
		case !found:
			return exit.Refused(remote.NotFound)
		case seconds == remote.NoExpiry:
			return s.Say(never, nil)
		}
		return s.Say(strconv.FormatInt(seconds, 10), nil)
	})
}
