package setup

import (
	"os"
	"strings"
	"testing"

	"weensydb/internal/backend/auth"
)

func TestShardMustKeepANode(t *testing.T) {
	threeShards := replaced(t, twoShards, "]]", `], ["db7", "db8", "db9"]]`)
	others := strings.NewReplacer("db1", "n1", "db2", "n2", "db3", "n3")
	for _, c := range []struct{ name, before, after, advice, nodes string }{
		{"renamed server", single, others.Replace(single), "Move a single server", "db1"},
		{"cluster elsewhere", single, others.Replace(oneShard), "Move a single server", "db1"},
		{"all nodes replaced", twoShards, others.Replace(twoShards), "Move to new machines", "db1,db2,db3"},
		{"last line deleted", twoShards, oneShard, "Remove a shard", "db4,db5,db6"},
		{"line emptied", threeShards, replaced(t, threeShards, `"db4", "db5", "db6"`, ""), "Remove a shard", "db4,db5,db6"},
		{"renumbered", twoShards, replaced(t, twoShards, "], [", "], [], ["), "cannot become shard 2", "db4,db5,db6"},
		{"cluster to server", oneShard, single, "needs a restored backup", "db1,db2,db3"},
	} {
		for _, origin := range []string{"record", "0.6.0"} {
			t.Run(c.name+"/"+origin, func(t *testing.T) {
				s := generated(t, c.before)
				if origin != "record" {
					must(t, os.Remove(s.path("secrets/"+recordName)))
				}
				s.write(descriptionName, c.after)
				before := stateOf(t, s.dir)
				for _, s.movedOrLost = range [][]string{nil, {"db9"}, strings.Split(c.nodes, ",")[1:]} {
					_, err := s.try(c.after, false)
					wantError(t, err, c.advice, "--moved-or-lost "+c.nodes+"\n", "nothing was changed")
					wantState(t, "after a refusal", stateOf(t, s.dir), before)
				}
				s.movedOrLost = strings.Split(strings.ToUpper(c.nodes), ",")
				s.generate(c.after)
				s.movedOrLost = nil
				wantEqual(t, "the next run", s.generate(c.after), "no bundle has changed")
			})
		}
	}
}

func TestCopyWithoutBundlesKnowsItsNodes(t *testing.T) {
	s := generated(t, twoShards).copy()
	s.movedOrLost = nil
	_, err := s.try(oneShard, false)
	wantError(t, err, "data of shard 1")

	must(t, os.Remove(s.path("secrets/"+recordName))) // as in a copy from 0.6.0
	_, err = s.try(strings.ReplaceAll(twoShards, "db", "n"), false)
	wantError(t, err, "--moved-or-lost db1,db2,db3,db4,db5,db6")
	s.generate(twoShards)
}

func TestWiderAccessIsPrinted(t *testing.T) {
	const base = single + "[apps]\n"
	s := generated(t, base+"a = {rights = 'read', prefix = 'a:b'}")
	for _, c := range [][2]string{
		{"a = {prefix = 'a:b'}", "\nwidened the rights of a from read on the prefix a:b to read,write on the prefix a:b"},
		{"a = {prefix = 'a:'}", "\nwidened the rights of a from read,write on the prefix a:b to read,write on the prefix a:"},
		{"a = {prefix = 'a:c', rights = 'write'}", ""},
		{"a = {rights = 'write'}", "\nwidened the rights of a from write on the prefix a:c to write on all keys"},
		{"b = {rights = 'admin'}", "\nadded user b: admin on all keys"},
		{"b = {rights = 'admin', password = true}", "\nset the password of b"},
	} {
		wantEqual(t, c[0], s.generate(base+c[0]), "changed bundles: db1"+c[1])
	}
}

func TestOlderDescriptionIsRecognized(t *testing.T) {
	s := generated(t, single+shop)
	s.generate(replaced(t, single+shop, "shop =", "store ="))
	s.renew()
	wantIn(t, s.generate(single+shop), "added user shop: read,write on the prefix shop:",
		"an older description: it equals revision 1, and undoes the changes up to revision 2")
	wantEqual(t, "the next run", s.generate(single+shop), "no bundle has changed")
}

func TestHistoryIsBounded(t *testing.T) {
	first := history{}.with("first")
	h := first
	for h.Revision < maxDigests {
		h = h.with(checksum(h.digestOf(h.Revision)))
	}
	other := history{}.with("other")
	wantEqual(t, "includes its own past", h.includes(first), true)
	wantEqual(t, "includes another past", h.includes(other), false)
	later := h.with("later")
	wantEqual(t, "digests", len(later.Digests), maxDigests)
	wantEqual(t, "includes a forgotten past", later.includes(first), true)
	wantEqual(t, "includes its future", h.includes(later), false)
}

func TestLoweredQuotaIsPrinted(t *testing.T) {
	s := generated(t, single)
	wantIn(t, s.generate(single+shop), "the quota of all other keys falls from 2GiB to 1GiB", "'weensydb setup check'")
	output := s.generate(replaced(t, single+shop, "1G", "1M"))
	wantIn(t, output, `the quota of "shop:" falls from 1GiB to 1MiB`)
	wantEqual(t, "warnings", strings.Count(output, "falls"), 1)
}

func TestCorruptRecord(t *testing.T) {
	for _, text := range []string{"", "{", `{"rotation": "x"}`, `{"users": "a"}`, `{"quotas": "a"}`, `{"revision": -1}`} {
		s := generated(t, single)
		s.write("secrets/"+recordName, text)
		_, err := s.try(single, false)
		wantError(t, err, recordName+" is corrupt")
	}
}

const withPassword = "[apps]\nshop = {machines = ['app'], password = true}\n"

// wantPassword requires that the application and the node have this password.
func (s *site) wantPassword(password string) {
	s.t.Helper()
	wantFile(s.t, s.bundle("app"), appCertDir+"/shop.password", password+"\n")
	users, err := auth.ParseUsers(s.bundle("db1").text(usersPath))
	must(s.t, err)
	wantEqual(s.t, "the hash matches", findUser(users, "shop").Hash.Matches([]byte(password)), true)
	wantEqual(s.t, "the node has the password", strings.Contains(s.read("bundles/db1"), password), false)
}

func TestPassword(t *testing.T) {
	const file = "secrets/users/shop.password"
	s := generated(t, single+withPassword)
	s.wantPassword(strings.TrimSpace(s.read(file)))
	wantEqual(t, "secrets", privateFiles(s.bundle("app")), "shop.password:weensydb-secrets")
	wantIn(t, s.bundle("app").text(proxyPath), "\nuser = \"shop\"\npassword-file = \"/etc/weensydb/apps/shop.password\"\n")
	wantIn(t, s.bundle("db1").text(configPath), "tls-cert-optional = true")
	wantEqual(t, "a rerun", s.generate(single+withPassword), "no bundle has changed")

	s.write(file, "\ufeffmy own password\r\n  \r\n")
	wantEqual(t, "output", s.generate(single+withPassword), "changed bundles: app db1\nset the password of shop")
	s.wantPassword("my own password")
	for _, text := range []string{"", "hush\nhush\n", "hush \n", strings.Repeat("hush", 100)} {
		s.write(file, text)
		_, err := s.try(single+withPassword, false)
		wantError(t, err, "shop.password")
		wantEqual(t, "the error quotes the password", strings.Contains(err.Error(), "hush"), false)
	}

	s.write("secrets/users/next.password", "for an application that is not described yet")
	s.generate(single)
	_, err := os.Stat(s.path(file))
	wantEqual(t, "the unused password is deleted", os.IsNotExist(err), true)
	s.read("secrets/users/next.password")
}
