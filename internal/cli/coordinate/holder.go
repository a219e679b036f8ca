package coordinate

import (
	"fmt"
	"os"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/wire"
)

// labeled is the flag that names the holder of a lock.
type labeled struct {
	Holder string `placeholder:"LABEL" help:"The label that 'weensydb locks --long' shows: at most 200 bytes without spaces. Default: HOSTNAME:PID."`
}

func (l labeled) label() string {
	if l.Holder != "" {
		return l.Holder
	}
	return defaultLabel(processName())
}

// defaultLabel makes a valid label of a process name, so that no host name can keep a command from locking.
func defaultLabel(name string) string {
	const maxLength = 200
	label := strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' {
			return '_'
		}
		return r
	}, name)
	return label[max(0, len(label)-maxLength):]
}

// processName returns HOSTNAME:PID.
func processName() string {
	host, err := os.Hostname()
	if err != nil {
		host = "somewhere"
	}
	return fmt.Sprintf("%s:%d", host, os.Getpid())
}

// A holderEntry is a lock in a long listing.
type holderEntry struct {
	lockEntry
	AgeMS        int64   `json:"age_ms"`
	Holder       *string `json:"holder,omitempty"`
	HolderBase64 []byte  `json:"holder_base64,omitempty"`
	label        string
}

func holderEntryOf(r *wire.Reply) holderEntry {
	e := holderEntry{lockEntry: lockEntryOf(r), AgeMS: r.Age, label: string(r.Data)}
	e.Holder, e.HolderBase64 = migrate.TextOrBytes(r.Data)
	return e
}

func (e holderEntry) String() string {
	age, label := "-", "-"
	if e.AgeMS > 0 {
		age = milliseconds(e.AgeMS).String()
	}
	if e.label != "" {
		label = textio.Name(e.label)
	}
	return fmt.Sprintf("%v %s %s", e.lockEntry, age, label)
}
