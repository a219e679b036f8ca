package serve

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/docker/go-units"

	"weensydb"
	"weensydb/internal/textio"
	"weensydb/internal/version"
)

// announce prints what an operator asks first: where it listens, what a crash
// can lose, how much memory it takes, where its files are, how to stop it.
func (o *options) announce(out io.Writer, db *weensydb.DB) {
	line := func(what, text string) { fmt.Fprintf(out, "  %-10s%s\n", what, textio.Line(text)) }
	fmt.Fprintf(out, "weensydb %s\n", version.String())
	line("weensy", bound(db.WeensyAddr(), o.config.Weensy))
	line("memcache", bound(db.MemcacheAddr(), o.config.Memcache))
	line("mode", o.promise())
	line("memory", units.BytesSize(float64(o.config.Memory))+"; max item size "+units.BytesSize(float64(o.config.MaxItemSize)))
	line("directory", o.directory())
	line("stop", fmt.Sprintf("Ctrl-C, or SIGTERM to process %d; drain timeout %v", os.Getpid(), o.config.DrainTimeout))
}

// promise says what the mode is, and what a crash can lose.
func (o *options) promise() string {
	if o.config.Cache {
		return "cache: evicts when full; in memory only, so a restart or crash loses all data"
	}
	return map[weensydb.Durability]string{
		weensydb.DurabilityAlways:   "durability always: a crash loses no acknowledged write",
		weensydb.DurabilityInterval: "durability interval: a crash can lose the last second of writes",
		weensydb.DurabilityNone:     "durability none: a crash can lose all writes since startup; a clean shutdown loses none",
	}[o.config.Durability]
}

func (o *options) directory() string {
	if o.config.Cache {
		return "none: nothing is written to disk"
	}
	if dir, err := filepath.Abs(o.config.Dir); err == nil {
		return dir
	}
	return o.config.Dir
}

// bound lists a dialect's addresses. The first is the one that was bound, which
// tells a port that the system chose.
func bound(first string, configured []string) string {
	if len(configured) == 0 {
		return "off"
	}
	return strings.Join(append([]string{first}, configured[1:]...), " ")
}
