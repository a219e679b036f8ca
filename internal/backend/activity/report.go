// Package activity describes who uses a node and how fast it is. It merges the reports of several nodes, and compares
// those of two moments.
package activity

import (
	"cmp"
	"slices"
	"time"

	"weensydb/internal/backend/counters"
	"weensydb/internal/wire"
)

// The limits of a Report, which must fit in an answer on the cluster port.
const (
	maxUsers   = 1024
	maxHotKeys = 20
)

// A Report has the load by user, the memory by quota and the hot keys, of one node or of several.
// Only administrators may see it. Nodes exchange it as JSON.
type Report struct {
	Users     []User   `json:"users,omitempty"`      // most requests first
	MoreUsers bool     `json:"more_users,omitempty"` // some were left out
	Quotas    []Quota  `json:"quotas,omitempty"`
	HotKeys   []HotKey `json:"hot_keys,omitempty"`   // hottest first
	HidesKeys bool     `json:"hides_keys,omitempty"` // the node does not list keys
	Totals    *Totals  `json:"totals,omitempty"`     // of one node
}

// User is counters.User.
type User struct {
	Name               []byte `json:"name"` // a JSON string could be six times as long
	Connections        int64  `json:"connections"`
	Requests           uint64 `json:"requests"`
	BytesRead          uint64 `json:"read"`
	BytesWritten       uint64 `json:"written"`
	RefusedConnections uint64 `json:"refused"`
}

// A Quota is a part of quota.Usage. After a Merge, the sizes are those of the shard in which it is fullest.
type Quota struct {
	Prefix      []byte `json:"prefix"` // a JSON string could not hold invalid UTF-8
	Size        int64  `json:"size"`
	Used        int64  `json:"used"`
	Unevictable int64  `json:"unevictable"`
	Counting    bool   `json:"counting,omitempty"`
	Refused     uint64 `json:"refused"`
	Evictions   uint64 `json:"evictions"`

	// Set by Merge.
	Shard int   `json:"-"`
	Total int64 `json:"-"` // Used, in all shards
}

// A HotKey has the estimated requests for a key, within the last minute.
type HotKey struct {
	Key      []byte  `json:"key"`
	Requests uint64  `json:"requests"`
	Rate     float64 `json:"rate"`   // per second
	Recent   uint64  `json:"recent"` // those of the Requests that are in the node's current window
}

// Of returns the Report of one node.
func Of(db *counters.DB, requests *counters.Requests, hideKeys bool) *Report {
	r := &Report{HidesKeys: hideKeys, Totals: totalsOf(db, requests.Started)}
	for _, u := range db.Server.Users {
		r.Users = append(r.Users, User{
			Name: []byte(u.Name), Connections: u.Connections, Requests: u.Requests,
			BytesRead: u.BytesRead, BytesWritten: u.BytesWritten, RefusedConnections: u.RefusedConnections,
		})
	}
	r.limitUsers()
	for _, q := range db.Quotas {
		r.Quotas = append(r.Quotas, Quota{
			Prefix: []byte(q.Prefix), Size: q.Size, Used: q.Used(), Unevictable: q.Unevictable,
			Counting: !q.Counted, Refused: q.Refused, Evictions: q.Evictions,
		})
	}
	if hideKeys {
		return r
	}
	keys, covered, window := requests.Hot.Top(time.Since(counters.Epoch))
	r.Totals.HotWindow = window
	for _, k := range keys {
		if len(k.Key) > wire.MaxKeyLen { // the requests were invalid
			continue
		}
		count := uint64(k.Samples * counters.SampleInterval)
		r.HotKeys = append(r.HotKeys, HotKey{
			Key: k.Key, Requests: count, Rate: float64(count) / max(1, covered.Seconds()),
			Recent: uint64(k.Recent * counters.SampleInterval),
		})
	}
	return r
}

// limitUsers sorts the users, and keeps those with the most requests.
func (r *Report) limitUsers() {
	slices.SortFunc(r.Users, func(a, b User) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), slices.Compare(a.Name, b.Name))
	})
	if len(r.Users) > maxUsers {
		r.Users, r.MoreUsers = r.Users[:maxUsers], true
	}
}
