package setup

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/storage/quota"
	"weensydb/internal/testutil"
)

// privateFiles names the files of a bundle that not everyone can read, with their readers.
func privateFiles(b *bundle) string {
	var names []string
	for _, f := range b.Files {
		if f.Readers != forAll {
			names = append(names, path.Base(f.Path)+":"+string(f.Readers))
		}
	}
	return strings.ReplaceAll(strings.Join(names, " "), ":"+string(forServices), "")
}

func wantFile(t *testing.T, b *bundle, path, want string) {
	t.Helper()
	wantEqual(t, b.Machine+": "+path, strings.TrimPrefix(b.text(path), header), want)
}

const clientSettings = `memcache = [":11211"]
weensy = [":6162"]
http = ":6163"
tls-cert = "/etc/weensydb/server.pem"
tls-key = "/etc/weensydb/server.pem"
tls-client-ca = "/etc/weensydb/ca.crt"
auth-file = "/etc/weensydb/users"
quota-file = "/etc/weensydb/quotas"
dir = "/var/lib/weensydb/data"
retain-log = "1G"
max-backup-age = "1h"
disable-flush = true
metrics-names = true
max-conns-per-user = 5000
memory = "3G"
`

func TestNodeBundle(t *testing.T) {
	s := generated(t, twoShards+shop+blog)
	const cluster = clientSettings + `cluster = ":6164"
cluster-key = "/etc/weensydb/cluster.key"
advertise = "%s:6164"
join = ["db1:6164", "db2:6164", "db3:6164", "db4:6164", "db5:6164", "db6:6164"]
`
	wantFile(t, s.bundle("db2"), configPath, fmt.Sprintf(cluster, "db2")+"shard = 0\n")
	b := s.bundle("db4")
	wantFile(t, b, configPath, fmt.Sprintf(cluster, "db4")+"shard = 1\nenable-shards = true\n")
	wantFile(t, b, usersPath, "admin - read,write,admin *\nbackup - admin *\nprometheus - read no-keys:\n"+
		"blog - read,write *\nshop - read,write shop:\n")
	wantFile(t, b, quotasPath, "\"*\" 1024MiB\n\"shop:\" 1024MiB\n")
	wantIn(t, b.text(dropInPath(serverUnit)), "\nSupplementaryGroups=weensydb-services weensydb-secrets\n")
	wantEqual(t, "secrets", privateFiles(b), "server.pem users quotas cluster.key")
}

func TestApplicationBundle(t *testing.T) {
	b := generated(t, twoShards+shop+blog).bundle("web")
	wantEqual(t, "secrets", privateFiles(b), "blog.pem:weensydb-secrets")
	wantFile(t, b, proxyPath, `server = "db1:11211,db2:11211,db3:11211,db4:11211,db5:11211,db6:11211"
tls-ca = "/etc/weensydb/ca.crt"
http = "unix:/run/weensydb-proxy/http"

[[listener]]
listen = "127.0.0.1:11213"
tls-cert = "/etc/weensydb/apps/blog.pem"
`)
}

func TestSocketUnits(t *testing.T) {
	for address, want := range map[string][2]string{
		"172.17.0.1": {"weensydb-proxy-172.17.0.1_11212.socket", "172.17.0.1:11212\n"},
		"::1":        {"weensydb-proxy-__1_11212.socket", "[::1]:11212\n"},
		"0.0.0.0":    {"weensydb-proxy-0.0.0.0_11212.socket", "11212\n"}, // with IPv6, as the proxy would listen
	} {
		b := generated(t, replaced(t, single+shop, "}", ", listen = '"+address+"'}")).bundle("app")
		wantIn(t, b.text(unitPath(proxyUnit)), "\nSockets="+want[0]+"\n")
		wantIn(t, b.text(unitPath(want[0])), "\nListenStream="+want[1])
	}
}

func TestListenAddress(t *testing.T) {
	for address, want := range map[string]string{
		"127.0.0.2":         `"127.0.0.2:11212"`,
		"::1":               `"[::1]:11212"`,
		"172.17.0.1":        `"172.17.0.1:11212"` + "\nallow-remote = true",
		"::ffff:172.17.0.1": `"172.17.0.1:11212"` + "\nallow-remote = true",
		"0.0.0.0":           `"0.0.0.0:11212"` + "\nallow-remote = true",
	} {
		b := generated(t, replaced(t, single+shop, "}", ", listen = '"+address+"'}")).bundle("app")
		wantIn(t, b.text(proxyPath), "listen = "+want+"\ntls-cert")
	}
}

// Version 0.6.0 knows neither the proxy nor the new groups, so it must refuse every bundle. Version 0.7.0 must refuse
// those with socket units.
func TestBundleFormats(t *testing.T) {
	for _, b := range generated(t, oneShard+shop).bundles() {
		wantEqual(t, "format for "+b.Machine, b.Format, map[string]int{"db1": 2, "db2": 2, "db3": 2, "ops": 2, "app": 3}[b.Machine])
	}
}

func TestAdminBundle(t *testing.T) {
	s := newSite(t)
	s.write("secrets/archive.env", "AWS_REGION=eu-west-1\nAWS_ACCESS_KEY_ID=\n")
	wantIn(t, s.generate(oneShard+inS3), "the archiver has no credentials")
	s.write("secrets/archive.env", "AWS_ACCESS_KEY_ID=id\n")
	wantEqual(t, "output", s.generate(oneShard+inS3), "changed bundles: ops")
	b := s.bundle("ops")
	wantEqual(t, "secrets", privateFiles(b),
		"admin.pem:root cluster.key:root backup.pem archive.env:root prometheus.pem:prometheus")
	wantFile(t, b, profilePath, `export WEENSYDB_SERVER=db1:6162,db2:6162,db3:6162
export WEENSYDB_TLS_CA=/etc/weensydb/ca.crt
export WEENSYDB_TLS_CLIENT_CERT=/etc/weensydb/admin.pem
export WEENSYDB_CLUSTER=db1:6164,db2:6164,db3:6164
export WEENSYDB_CLUSTER_KEY=/etc/weensydb/cluster.key
`)
	wantFile(t, b, archiveEnvPath, `ARCHIVE_URL="s3://bucket/weensydb"
WEENSYDB_ARCHIVE_HTTP="127.0.0.1:6165"
WEENSYDB_SERVER="db1:6162,db2:6162,db3:6162"
WEENSYDB_TLS_CA="/etc/weensydb/ca.crt"
WEENSYDB_TLS_CLIENT_CERT="/etc/weensydb/backup.pem"
AWS_ACCESS_KEY_ID="id"
`)
	targets := strings.Join(strings.Fields(b.text(configDir+"/targets.json")), "")
	wantEqual(t, "targets", targets, `[{"targets":["db1:6163","db2:6163","db3:6163"]}]`)
}

func TestSingleServer(t *testing.T) {
	s := generated(t, single)
	wantFile(t, s.bundle("db1"), configPath, clientSettings)
	wantEqual(t, "secrets", privateFiles(s.bundle("db1")), "server.pem users quotas")
	if profile := s.bundle("ops").text(profilePath); strings.Contains(profile, "CLUSTER") {
		t.Errorf("the profile names a cluster:\n%s", profile)
	}
}

func TestMachineWithAllRoles(t *testing.T) {
	wantEqual(t, "secrets", privateFiles(generated(t, allRoles).bundle("db1")), "server.pem users quotas cluster.key "+
		"shop.pem:weensydb-secrets admin.pem:root backup.pem archive.env:root prometheus.pem:prometheus")
}

func TestSettingsAndQuotasReplaceDefaults(t *testing.T) {
	b := generated(t, single+"[settings]\ndisable-flush = false\n[quotas]\n'*' = '3G'\na = '1.5K'\n").bundle("db1")
	config, err := parseConfig(b.text(configPath))
	must(t, err)
	wantEqual(t, "disable-flush", config.text("disable-flush"), "false")
	want := []quota.Quota{{Prefix: "*", Size: 3 << 30}, {Prefix: "a", Size: 1536}}
	if got := loadQuotas(t, b); !slices.Equal(got, want) {
		t.Errorf("quotas: %v, want %v", got, want)
	}
}

func TestRemovedShardKeepsTheNumbersOfOthers(t *testing.T) {
	s := generated(t, replaced(t, twoShards, "], [", "], [], ["))
	wantIn(t, s.bundle("db4").text(configPath), "shard = 2\n")
}

func TestBundlesHoldOnlyTheirOwnKeys(t *testing.T) {
	s := generated(t, twoShards+shop+blog)
	s.write("secrets/ca.crt", s.read("secrets/ca.crt")+s.read("secrets/ca.key")) // as some tools write it
	s.generate(twoShards + shop + blog)
	for name, want := range map[string]string{
		"ca.key": "", "cluster.key": "db1 db2 db3 db4 db5 db6 ops", "nodes/db1.pem": "db1", "nodes/db5.pem": "db5",
		"users/admin.pem": "ops", "users/backup.pem": "ops", "users/prometheus.pem": "ops",
		"users/shop.pem": "app", "users/blog.pem": "web",
	} {
		_, key, _ := strings.Cut(s.read("secrets/"+name), "BEGIN PRIVATE KEY")
		var holders []string
		for _, b := range s.bundles() {
			stored := s.read("bundles/" + b.Machine)
			if strings.Contains(stored, key) {
				holders = append(holders, b.Machine)
			}
			if strings.Contains(stored, "bootstrap") {
				t.Errorf("%s can found a cluster", b.Machine)
			}
		}
		wantEqual(t, "holders of "+name, strings.Join(holders, " "), want)
	}
}

func TestRerunChangesNothing(t *testing.T) {
	s := newSite(t)
	wantEqual(t, "output", s.generate(twoShards+shop), "created new secrets in "+s.path("secrets")+
		"; keep a copy in a safe place\nchanged bundles: app db1 db2 db3 db4 db5 db6 ops")
	before := stateOf(t, s.dir)
	s.now = s.now.Add(200 * day)
	wantEqual(t, "output", s.generate(twoShards+shop), "no bundle has changed")
	wantState(t, "after a rerun", stateOf(t, s.dir), before)
}

func TestEditsChangeTheRightBundles(t *testing.T) {
	const base, nodes = oneShard + shop, "db1 db2 db3"
	for _, c := range []struct{ edit, text, changed, removed string }{
		{"comment", "# text\n" + base, "", ""},
		{"memory", replaced(t, base, "3G", "6G"), nodes, ""},
		{"setting", base + "[settings]\nthreads = 2", nodes, ""},
		{"quota", replaced(t, base, "1G", "1M"), nodes, ""},
		{"port", replaced(t, base, "}", ", port = 2000}"), "app", ""},
		{"archive", oneShard + inS3 + shop, "ops", ""},
		{"application", base + blog, nodes + " web", ""},
		{"application's machine", replaced(t, base, `"app"`, `"app", "web"`), "web", ""},
		{"no application", oneShard, nodes, "app"},
		{"shard", twoShards + shop, "app " + nodes + " db4 db5 db6 ops", ""},
		{"node", replaced(t, base, "db3", "db4"), "app db1 db2 db4 ops", "db3"},
		{"admin", replaced(t, base, "ops", "db2"), "db2", "ops"},
	} {
		s := generated(t, base)
		s.write("bundles/.gitignore", "by hand")
		before := stateOf(t, s.path("bundles"))
		output := s.generate(c.text)
		var changed []string
		after := stateOf(t, s.path("bundles"))
		for _, b := range s.bundles() {
			if name := string(os.PathSeparator) + b.Machine; before[name] != after[name] {
				changed = append(changed, b.Machine)
			}
			if b.Machine == c.removed {
				t.Errorf("%s: the bundle of %s remains", c.edit, c.removed)
			}
		}
		wantEqual(t, c.edit, strings.Join(changed, " "), c.changed)
		if c.changed != "" {
			wantIn(t, output+"\n", "changed bundles: "+c.changed+"\n")
		}
		if c.removed != "" {
			wantIn(t, output, "removed bundles: "+c.removed+";")
		}
		wantEqual(t, ".gitignore", s.read("bundles/.gitignore"), "by hand")
	}
}

func TestGenerateRepairsItsBundles(t *testing.T) {
	s := generated(t, oneShard)
	s.write("bundles/db1", s.read("bundles/db1")[:2000])
	s.write("bundles/db2", s.read("bundles/db3"))
	s.write("bundles/notes", "by hand")
	wantEqual(t, "output", s.generate(oneShard), "changed bundles: db1 db2")
	wantEqual(t, "another file", s.read("bundles/notes"), "by hand")
}

func TestBundleIsNewerAlthoughTheClockWasSetBack(t *testing.T) {
	s := generated(t, single)
	old := s.bundle("db1")
	s.now = s.now.Add(-time.Hour)
	s.generate(single + shop)
	if b := s.bundle("db1"); !b.Generated.After(old.Generated) {
		t.Errorf("generated at %v, and before at %v", b.Generated, old.Generated)
	}
}

func TestBadInputChangesNothing(t *testing.T) {
	other := generated(t, oneShard)
	for _, c := range []struct{ file, content, want string }{
		{descriptionName, twoShards + "[settings]\nthreads = 'many'", "line 5"},
		{"secrets/ca.key", other.read("secrets/ca.key"), "not the unencrypted key of ca.crt"},
		{"secrets/ca.key", "", "not the unencrypted key of ca.crt"},
		{"secrets/ca.crt", "", "ca.crt"},
		{"secrets/ca.crt", other.read("secrets/ca.crt")[:300], "ca.crt"},
		{"secrets/cluster.key", "", "cluster.key"},
		{"secrets/archive.env", "a b", "line 1"},
		{"secrets/nodes/db6.pem/file", "", "not a regular file"},
		{"bundles/db6/file", "", "not a regular file"},
	} {
		s := generated(t, oneShard)
		s.write(descriptionName, twoShards+shop)
		s.write(c.file, c.content)
		before := stateOf(t, s.dir)
		_, err := generate(s.dir, s.now, generateOptions{Renew: true})
		wantError(t, err, c.want)
		wantState(t, c.file, stateOf(t, s.dir), before)
	}

	must(t, os.Remove(other.path("secrets/ca.key")))
	_, err := other.try(oneShard, false)
	wantError(t, err, "only one of ca.crt and ca.key")
	_, err = generate(other.path(descriptionName), other.now, generateOptions{})
	wantError(t, err, "is not a directory")
	_, err = generate(other.path("missing"), other.now, generateOptions{})
	wantEqual(t, "exit code", exit.Code(err), exit.CodeUsage)
}

var errInjected = errors.New("injected failure")

// failingAt returns a function whose call number n fails.
func failingAt(n int) func() error {
	return func() error {
		if n--; n == 0 {
			return errInjected
		}
		return nil
	}
}

func TestFailedWriteChangesNothing(t *testing.T) {
	testutil.SoakOnly(t) // see TestFailedInstallationChangesNothing
	for _, s := range []*site{newSite(t), generated(t, oneShard+shop)} {
		s.write(descriptionName, replaced(t, oneShard, "db3", "db4"))
		before := stateOf(t, s.dir)
		for step := 1; ; step++ {
			var err error
			interceptSyncs(failingAt(step), func() { _, err = generate(s.dir, s.now, generateOptions{Renew: true}) })
			if err == nil && step > 20 {
				break
			}
			wantError(t, err, errInjected.Error(), "nothing was changed")
			wantState(t, fmt.Sprint("step ", step), stateOf(t, s.dir), before)
		}
	}
}

// A minimized system has no /usr/share/doc.
func TestProgramsNeedNoDocumentation(t *testing.T) {
	b := generated(t, allRoles).bundle("db1")
	wantIn(t, b.text(configDir+"/prometheus.yml"), "rule_files: [/usr/share/weensydb/alerts.yml]")
	for _, f := range b.Files {
		text := strings.ReplaceAll(f.content, "Documentation=file:/usr/share/doc", "")
		wantEqual(t, f.Path+" needs /usr/share/doc", strings.Contains(text, "/usr/share/doc"), false)
	}
}
