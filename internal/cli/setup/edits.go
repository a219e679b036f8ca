package setup

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"weensydb/internal/backend/auth"
	"weensydb/internal/storage/quota"
)

// This file says what an edit of the description does to data, rights and quotas.

// checkShards refuses a description in which a shard keeps none of its nodes, because the new ones would be empty.
func (p *plan) checkShards(movedOrLost []string) error {
	former := map[int][]string{}
	for _, host := range slices.Sorted(maps.Keys(p.secrets.last.Shards)) {
		shard := p.secrets.last.Shards[host]
		former[shard] = append(former[shard], host)
	}
	isUnconfirmed := func(host string) bool {
		return !slices.ContainsFunc(movedOrLost, func(name string) bool { return canonicalHost(name) == host })
	}
	var refusals []error
	for _, shard := range slices.Sorted(maps.Keys(former)) {
		hosts := former[shard]
		keepsNode := slices.ContainsFunc(hosts, func(host string) bool { return slices.Contains(p.nodes, node{host, shard}) })
		endsCluster := len(hosts) > 1 && !p.isCluster() // a member cannot become a single server
		if (!keepsNode || endsCluster) && slices.ContainsFunc(hosts, isUnconfirmed) {
			refusals = append(refusals, p.lostShardError(shard, hosts))
		}
	}
	return errors.Join(refusals...)
}

func (p *plan) lostShardError(shard int, hosts []string) error {
	list := strings.Join(hosts, ",")
	subject, advice := fmt.Sprint("shard ", shard), `see "Move to new machines" in docs/maintenance.md`
	switch renumbered := slices.IndexFunc(p.nodes, func(n node) bool { return slices.Contains(hosts, n.host) }); {
	case len(p.secrets.last.Shards) == 1:
		subject, advice = "the single server", `see "Move a single server" in docs/maintenance.md`
	case !p.isCluster():
		advice = "a single server needs a restored backup; see docs/safeguards.md#restore-without-shards"
	case renumbered >= 0:
		advice = fmt.Sprintf("a shard cannot become shard %d, so keep the order, and leave [] in place of a removed one",
			p.nodes[renumbered].shard)
	case !slices.ContainsFunc(p.nodes, func(n node) bool { return n.shard == shard }):
		advice = `see "Remove a shard" in docs/maintenance.md`
	}
	return fmt.Errorf("the description no longer has the data of %s, which is on %s: %s; if that data has moved or is "+
		"given up, add --moved-or-lost %[2]s", subject, list, advice)
}

func findUser(users []auth.Entry, name string) *auth.Entry {
	if i := slices.IndexFunc(users, func(e auth.Entry) bool { return e.Name == name }); i >= 0 {
		return &users[i]
	}
	return nil
}

// widenedAccess describes each way in which next admits what old does not. Without old users, it says nothing.
func widenedAccess(old, next []auth.Entry) (changes []string) {
	if len(old) == 0 {
		return nil
	}
	for _, user := range next {
		was := findUser(old, user.Name)
		if was == nil {
			changes = append(changes, fmt.Sprintf("added user %s: %s", user.Name, describeGrant(user.Grant)))
			continue
		}
		if !was.Covers(&user.Grant) {
			changes = append(changes, fmt.Sprintf("widened the rights of %s from %s to %s",
				user.Name, describeGrant(was.Grant), describeGrant(user.Grant)))
		}
		if user.Hash != nil && !samePassword(was, &user) {
			changes = append(changes, "set the password of "+user.Name)
		}
	}
	return changes
}

func samePassword(a, b *auth.Entry) bool {
	return a.Hash != nil && b.Hash != nil && a.Hash.String() == b.Hash.String()
}

func describeGrant(g auth.Grant) string {
	if !g.Restricted() {
		return g.Rights.String() + " on all keys"
	}
	return g.Rights.String() + " on the prefix " + strings.Join(g.Prefixes, " ")
}

// describeEdit reports what the operator may not have intended.
func (p *plan) describeEdit(r *report) {
	last := p.secrets.last
	for _, change := range widenedAccess(last.users, p.secrets.users) {
		r.say("%s", change)
	}
	if older := p.record.repeats(); older != 0 && p.record.Revision != last.Revision {
		r.warn("this is an older description: it equals revision %d, and undoes the changes up to revision %d",
			older, last.Revision)
	}
	for _, q := range p.quotas {
		i := slices.IndexFunc(last.quotas, func(old quota.Quota) bool { return old.Prefix == q.Prefix })
		if i >= 0 && q.Size < last.quotas[i].Size {
			r.warn("%s falls from %s to %s, and writes fail if the keys use more; before you install the bundles, "+
				"'weensydb setup check' tells whether they do", quotaName(q), sizeText(last.quotas[i].Size), sizeText(q.Size))
		}
	}
}

func quotaName(q quota.Quota) string {
	if q.Prefix == quota.Others {
		return "the quota of all other keys"
	}
	return "the quota of " + strconv.Quote(q.Prefix)
}

func sizeText(bytes int64) string { return units.BytesSize(float64(bytes)) }
