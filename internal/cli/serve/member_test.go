package serve

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cluster/transport"
)

func newKey(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := transport.CreateKey(path); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestMemberSettingsFromEverySource(t *testing.T) {
	env := map[string]string{"WEENSYDB_CLUSTER_KEY": newKey(t), "WEENSYDB_DIR": t.TempDir()}
	o, mistakes := configure(t, []string{"--config", "FILE", "--cluster", "db2.example:6164"}, env, "join = \"db1.example:6164\"\nelection-timeout = \"2s\"\nlease-reads = true")
	if len(mistakes) > 0 { // no --insecure, although the cluster port is not on loopback
		t.Fatal(mistakes)
	}
	if m := o.member; m.listen != "db2.example:6164" || !slices.Equal(m.join, []string{"db1.example:6164"}) || m.electionTimeout != 2*time.Second || m.key == nil || m.leaseClock() == nil {
		t.Errorf("%+v", m)
	}
	if o, _ = configure(t, []string{"--cluster", "db2.example:6164"}, env, ""); o.member.leaseClock() != nil {
		t.Error("lease reads are on by default")
	}
	if o, mistakes = configure(t, nil, env, ""); o.member != nil || len(mistakes) > 0 {
		t.Errorf("a key in the environment affects a single node: %v", mistakes)
	}
}

func TestJoinListFromEverySource(t *testing.T) {
	for _, c := range []struct{ args, variable, file string }{
		{args: "--join b:1,a:1 --join c:1,,a:1 --bootstrap 3"},
		{args: "--bootstrap 3", variable: "a:1, b:1,c:1"},
		{file: "join = ['a:1', 'b:1', 'c:1']\nbootstrap = 3"},
		{file: "join = 'a:1, b:1, c:1'\nbootstrap = '3'"},
	} {
		env := map[string]string{"WEENSYDB_CLUSTER_KEY": newKey(t), "WEENSYDB_DIR": t.TempDir(), "WEENSYDB_CLUSTER": "a:1"}
		if c.variable != "" {
			env["WEENSYDB_JOIN"] = c.variable
		}
		o, mistakes := configure(t, strings.Fields("--config FILE "+c.args), env, c.file)
		if len(mistakes) > 0 || !slices.Equal(o.member.join, []string{"a:1", "b:1", "c:1"}) || o.member.bootstrap != 3 {
			t.Errorf("%+v: %v, %v", c, o.member.join, mistakes)
		}
	}
	if _, mistakes := configure(t, []string{"--config", "FILE"}, nil, "join = []"); len(mistakes) > 0 {
		t.Errorf("an empty list affects a single node: %v", mistakes)
	}
}

func TestMemberMistakes(t *testing.T) {
	key, empty := newKey(t), t.TempDir()
	for _, c := range []struct {
		args string
		want []string // a part of each error
	}{
		{"--join a:1 --advertise b:1 --cluster-key KEY --election-timeout 2s", []string{"--join a:1: needs --cluster", "--advertise", "--cluster-key", "--election-timeout"}},
		{"--cluster a:1 --cache --durability none --election-timeout 1ms", []string{"--cache", "must be always", "between 50ms and 1m", "needs --cluster-key"}},
		{"--cluster a:1 --cluster-key KEY.missing", []string{"copy it from a member"}},
		{"--cluster a:1 --cluster-key FILE", []string{"--cluster-key FILE: "}},
		{"--cluster a --advertise 0.0.0.0:1 --join a:1,b --cluster-key KEY", []string{"--cluster a: must be one host:port", "the wildcard address", "--join a:1,b: b: must be one"}},
		{"--cluster a:0 --cluster-key KEY", []string{"a port from 1 to 65535"}},
		{"--cluster 127.0.0.1:11211 --cluster-key KEY", []string{"another listener has this address"}},
		{"--cluster :1 --join a:1 --cluster-key KEY", []string{"add --advertise"}},
		{"--cluster [::]:1 --join a:1 --cluster-key KEY", []string{"add --advertise"}},
		{"--cluster :1 --advertise b:1 --join a:1 --cluster-key KEY", nil},
		{"--cluster a:1 --join a:1 --cluster-key KEY", []string{"the node's own address"}},
		{"--cluster a:1 --join a:1,b:1 --join c:1 --bootstrap 3 --cluster-key KEY", nil},
		{"--cluster a:1 --join b:1 --shard 63 --cluster-key KEY", nil},
		{"--cluster a:1 --join b:1 --shard 64 --cluster-key KEY", []string{"from 0 to 63"}},
		{"--cluster a:1 --join b:1 --shard one --cluster-key KEY", []string{"from 0 to 63"}},
		{"--cluster a:1 --shard 1 --cluster-key KEY", []string{"needs --join"}},
		{"--lease-reads", []string{"--lease-reads true: needs --cluster"}},
		{"--lease-reads=false", nil},
		{"--cluster a:1 --cluster-key KEY --evict expiring", nil},
		{"--evict lru", []string{"--evict lru: must be none, expiring or any"}},
		{"--evict none --cache", []string{"--evict none: a cache evicts any item"}},
		{"--evict expiring --cache", []string{"--evict expiring: a cache evicts any item"}},
		{"--cluster a:1 --cluster-key KEY --lease-reads --election-timeout 500ms", nil},
		{"--cluster a:1 --cluster-key KEY --lease-reads --election-timeout 499ms", []string{"between 500ms and 3s: change it, or remove --lease-reads"}},
		{"--cluster a:1 --cluster-key KEY --lease-reads --election-timeout 2m", []string{"between 500ms and 3s"}},
		{"--cluster a:1 --cluster-key KEY --lease-reads --election-timeout soon", []string{"must be a duration"}},
		{"--shard 1", []string{"needs --cluster"}},
		{"--enable-shards", []string{"needs --cluster"}},
		{"--cluster a:1,b:1 --cluster-key KEY", []string{"not a list; if WEENSYDB_CLUSTER"}},
		{"--bootstrap 3", []string{"--bootstrap 3: needs --cluster"}},
		{"--cluster a:1 --bootstrap 3 --cluster-key KEY", []string{"needs --join"}},
		{"--cluster a:1 --join b:1 --bootstrap 1 --cluster-key KEY", []string{"must be 3 or 5"}},
		{"--cluster a:1 --join b:1 --bootstrap 4 --cluster-key KEY", []string{"must be 3 or 5"}},
	} {
		args := append(strings.Fields(c.args), "--dir", empty)
		for i := range args {
			args[i] = strings.Replace(args[i], "KEY", key, 1)
		}
		_, mistakes := configure(t, args, nil, "not a key")
		ok := len(mistakes) == len(c.want)
		for i := 0; ok && i < len(c.want); i++ {
			ok = strings.Contains(mistakes[i].Error(), c.want[i])
		}
		if !ok {
			t.Errorf("%s:\n%v\nwant %q", c.args, errors.Join(mistakes...), c.want)
		}
	}
	if entries, _ := os.ReadDir(empty); len(entries) > 0 {
		t.Errorf("checking the settings created %v", entries)
	}
}
