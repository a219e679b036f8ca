package migrate

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
)

// itemName is how an item is called when something is wrong with it.
type itemName struct {
	line int64 // 0: it comes from no file
	key  string
}

func (n itemName) String() string {
	switch {
	case n.line == 0:
		return fmt.Sprintf("key %.251q", n.key)
	case n.key == "":
		return fmt.Sprintf("line %d", n.line)
	}
	return fmt.Sprintf("line %d, key %.251q", n.line, n.key)
}

// Tally counts the outcomes of an import and prints its first failures to Out.
type Tally struct {
	Options      // of the import
	export  bool // its source is lines

	mu      sync.Mutex // guards the rest
	Out     io.Writer  // where failures are told
	stored  int64
	expired int64
	short   int64 // stored, to expire earlier than they should
	gone    int64 // deleted, evicted or expired before they could be read
	large   int64 // too large for the server
	refused int64 // for other reasons
	unread  int64 // could not be read
	Evicted int64 // by the target during the import
	deleted int64 // refusals at which the target deleted the key, if it existed

	unlisted     int64 // not in Options.Keys
	unselected   int64 // without the prefix
	placeholders int64 // of client.Fetch
	existing     int64 // left alone
	overwritten  int64 // counted only in a dry run

	locks, messages, prepared int64 // in a backup or an export

	sent, sentEarlier, unsent, unselectedMessages int64 // messages, with Options.Messages
	refusedMailboxes                              int64
}

func (t *Tally) store()   { t.count(&t.stored) }
func (t *Tally) expire()  { t.count(&t.expired) }
func (t *Tally) shorten() { t.count(&t.short) }
func (t *Tally) miss()    { t.count(&t.gone) }

func (t *Tally) count(n *int64) { t.add(n, 1) }

func (t *Tally) add(n *int64, more int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*n += int64(more)
}

// refuseMessages counts the messages of a mailbox from the first that was refused on.
func (t *Tally) refuseMessages(mailbox string, n int, why error) {
	t.add(&t.unsent, n)
	t.fail(&t.refusedMailboxes, fmt.Sprintf("mailbox %.251q", mailbox), why.Error())
}

// refuse counts an item that the server has refused.
func (t *Tally) refuse(name itemName, reply string) {
	n := &t.refused
	if strings.Contains(reply, "too large") {
		n = &t.large
	}
	t.fail(n, name.String(), reply)
}

// misread counts an item that cannot be read, or that no server would take.
func (t *Tally) misread(name itemName, why error) { t.fail(&t.unread, name.String(), why.Error()) }

func (t *Tally) fail(n *int64, name, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*n++
	switch told := t.failuresLocked(); {
	case told <= exit.MaxTold:
		fmt.Fprintf(t.Out, "weensydb: %s: %s\n", textio.Excerpt(name, 2*exit.MaxExcerpt), textio.Excerpt(why, exit.MaxExcerpt))
	case told == exit.MaxTold+1:
		fmt.Fprintln(t.Out, "weensydb: further failures are counted but not shown")
	}
}

func (t *Tally) failuresLocked() int64 { return t.large + t.refused + t.unread + t.refusedMailboxes }

func (t *Tally) verb() string {
	if t.DryRun {
		return "would be imported"
	}
	return "imported"
}

// Report prints the counts. If any item failed, it returns an exit.Failure without text,
// since the reasons have been printed.
func (t *Tally) Report(out io.Writer) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, err := fmt.Fprintln(out, textio.Plural(t.stored, "item", "items"), t.verb())
	for _, l := range []struct {
		n    int64
		text string
	}{
		{t.overwritten, "of those would overwrite an existing item"},
		{t.unlisted, "left out: not in the list of keys"},
		{t.unselected, "left out: without the prefix"},
		{t.existing, "left out: the key exists"},
		{t.expired, "left out: expired"},
		{t.placeholders, "left out: placeholders of values that were being loaded"},
		{t.locks, "left out: locks"},
		{t.messages, "left out: messages"},
		{t.prepared, "left out: prepared transactions"},
		{t.gone, "left out: gone before they could be read"},
		{t.short, "of those imported expire on 2038-01-19, the latest expiry that the server supports"},
		{t.Evicted, "evicted by the cache during the import, possibly imported ones: raise its --memory"},
		{t.large, "not imported: too large for the server"},
		{t.refused, "not imported: refused by the server"},
		{t.unread, "not imported: not readable"},
		{t.deleted, "of those not imported made the cache delete any earlier value of the key, even one counted as imported"},
	} {
		if l.n > 0 {
			fmt.Fprintln(out, l.n, l.text)
		}
	}
	if t.Keys != nil {
		t.Keys.reportMissing(out)
	}
	t.reportMessagesLocked(out)
	if t.failuresLocked() > 0 {
		return &exit.Failure{Code: exit.CodeRefused, Err: nil}
	}
	return err
}

func (t *Tally) reportMessagesLocked(out io.Writer) {
	switch {
	case t.messages == 0, t.Keys != nil:
	case t.export:
		fmt.Fprintln(t.Out, "weensydb: to import the messages into a WeensyDB server too, add --messages")
	default:
		fmt.Fprintln(t.Out, "weensydb: only if the mailboxes were lost too, add --messages; it repeats all jobs of the backup")
	}
	if !t.Messages {
		return
	}
	fmt.Fprintln(out, textio.Plural(t.sent, "message", "messages"), t.verb())
	line := func(n int64, text string) {
		if n > 0 {
			fmt.Fprintln(out, textio.Plural(n, "message", "messages"), text)
		}
	}
	line(t.unselectedMessages, "left out: without the prefix")
	line(t.sentEarlier, "left out: imported before; a new --import-id imports them again")
	line(t.unsent, "not imported: remove the cause, and run the import again")
	if t.sent > 0 && !t.export {
		fmt.Fprintln(t.Out, "weensydb: warning: importing messages repeats the jobs that were finished after the backup")
	}
}

// Evictions returns how many items a WeensyDB server has evicted, or 0 if that is
// unknown.
func Evictions(c *remote.Client) (n int64) {
	if c.IsWeensyDB() {
		n, _ = statistic(c, "", "evictions")
	}
	return n
}

// ended adds to an error how far the import came before it.
func (t *Tally) ended(err error) error {
	if err == nil {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	done := textio.Plural(t.stored, "item", "items")
	if t.Messages {
		done += " and " + textio.Plural(t.sent, "message", "messages")
	}
	return errors.Join(err, fmt.Errorf("the import ended early: %s %s; it is safe to run it again", done, t.verb()))
}
