package migrate

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/textio"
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
	Options // of the import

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

	unselected  int64 // without the prefix
	existing    int64 // left alone
	overwritten int64 // counted only in a dry run

	locks, messages, prepared int64 // in a backup
}

func (t *Tally) store()   { t.count(&t.stored) }
func (t *Tally) expire()  { t.count(&t.expired) }
func (t *Tally) shorten() { t.count(&t.short) }
func (t *Tally) miss()    { t.count(&t.gone) }

func (t *Tally) count(n *int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*n++
}

// refuse counts an item that the server has refused.
func (t *Tally) refuse(name itemName, reply string) {
	n := &t.refused
	if strings.Contains(reply, "too large") {
		n = &t.large
	}
	t.fail(n, name, reply)
}

// misread counts an item that cannot be read, or that no server would take.
func (t *Tally) misread(name itemName, why error) { t.fail(&t.unread, name, why.Error()) }

func (t *Tally) fail(n *int64, name itemName, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*n++
	switch told := t.failuresLocked(); {
	case told <= exit.MaxTold:
		fmt.Fprintf(t.Out, "weensydb: %s: %s\n", textio.Excerpt(name.String(), 2*exit.MaxExcerpt), textio.Excerpt(why, exit.MaxExcerpt))
	case told == exit.MaxTold+1:
		fmt.Fprintln(t.Out, "weensydb: further failures are counted but not shown")
	}
}

func (t *Tally) failuresLocked() int64 { return t.large + t.refused + t.unread }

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
		{t.unselected, "left out: without the prefix"},
		{t.existing, "left out: the key exists"},
		{t.expired, "left out: expired"},
		{t.locks, "left out: locks"},
		{t.messages, "left out: messages"},
		{t.prepared, "left out: prepared transactions"},
		{t.gone, "left out: gone before they could be read"},
		{t.short, "of those imported expire on 2038-01-19, the latest expiry that the protocol supports"},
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
	if t.failuresLocked() > 0 {
		return &exit.Failure{Code: exit.CodeRefused, Err: nil}
	}
	return err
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
	return errors.Join(err, fmt.Errorf("the import ended early: %s %s; it is safe to run it again", textio.Plural(t.stored, "item", "items"), t.verb()))
}
