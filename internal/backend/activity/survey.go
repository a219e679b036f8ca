package activity

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// A Survey has the answer of every node in all shards, or that of a single server.
type Survey []Answer

// An Answer has either a Report or an Error.
type Answer struct {
	Node
	Report *Report `json:"report,omitempty"`
}

// A Node says who has been asked. It is empty for a single server.
type Node struct {
	Shard   int    `json:"shard"`
	ID      uint64 `json:"id"`      // 0 if no node of its shard has answered
	Address string `json:"address"` // of its cluster port
	Role    string `json:"role,omitempty"`
	Slow    string `json:"slow,omitempty"`  // "disk", "network" or "cpu", if that makes it slow
	Error   string `json:"error,omitempty"` // why it has no figures
}

// A Row is a line of the reply to "stats activity". Its value is JSON.
type Row struct{ Name, Value string }

// maxRows exceeds the rows of 64 shards of nine nodes with maxUsers each.
const maxRows = 1 << 20

// Rows encodes s without its quotas. Each user and key follows its node in a row of its own, so that lines stay short.
func (s Survey) Rows(hideKeys bool) (rows []Row) {
	for _, a := range s {
		whole := a.Report
		if whole == nil {
			rows = appendRow(rows, "node", a)
			continue
		}
		a.Report = &Report{Totals: whole.Totals, MoreUsers: whole.MoreUsers, HidesKeys: whole.HidesKeys || hideKeys}
		rows = appendRow(rows, "node", a)
		for _, u := range whole.Users {
			rows = appendRow(rows, "user", u)
		}
		if hideKeys {
			continue
		}
		for _, k := range whole.HotKeys {
			rows = appendRow(rows, "key", k)
		}
	}
	return rows
}

func appendRow[Entry Answer | User | HotKey](rows []Row, kind string, entry Entry) []Row {
	value, _ := json.Marshal(entry) // these types cannot fail
	return append(rows, Row{fmt.Sprint(len(rows)+1, ":", kind), string(value)})
}

// A Decoder reads the result of Rows. It ignores kinds of rows that it does not know.
type Decoder struct {
	Survey Survey
	rows   int
}

// Add adds the next row to d.Survey.
func (d *Decoder) Add(row Row) error {
	d.rows++
	if d.rows > maxRows {
		return errors.New("it has too many rows")
	}
	_, kind, _ := strings.Cut(row.Name, ":")
	if kind == "node" {
		return decodeInto((*[]Answer)(&d.Survey), row)
	}
	if kind != "user" && kind != "key" {
		return nil
	}
	if len(d.Survey) == 0 || d.Survey[len(d.Survey)-1].Report == nil {
		return fmt.Errorf("a %s belongs to no node", kind)
	}
	report := d.Survey[len(d.Survey)-1].Report
	if kind == "user" {
		return decodeInto(&report.Users, row)
	}
	return decodeInto(&report.HotKeys, row)
}

func decodeInto[Entry Answer | User | HotKey](entries *[]Entry, row Row) error {
	var entry Entry
	if err := json.Unmarshal([]byte(row.Value), &entry); err != nil {
		return err
	}
	*entries = append(*entries, entry)
	return nil
}
