//go:build unix

package setup

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

func (h *host) wantMode(path string, mode fs.FileMode, group string) {
	h.t.Helper()
	info, err := os.Lstat(h.path(path))
	must(h.t, err)
	wantEqual(h.t, "mode of "+path, info.Mode(), mode)
	if group != "" {
		wantEqual(h.t, "group of "+path, groupOf(info), h.groups[group])
	}
}

func TestFirstInstallation(t *testing.T) {
	h, s := newHost(t, "db1"), generated(t, allRoles)
	b := s.bundle("db1")
	defer syscall.Umask(syscall.Umask(0o077))
	wantEqual(t, "output", h.install(b, consent{}), "db1: installed\ndb1: started the empty node")
	h.wantControls("reload-or-restart weensydb-proxy.service", "restart --no-block weensydb-archive.service",
		"reload-or-restart weensydb-backup.timer", "reload-or-restart weensydb-verify.timer",
		"restart --no-block weensydb.service")
	wantEqual(t, "running units", len(strings.Fields(h.running())), 5)
	for _, f := range b.Files {
		wantEqual(t, f.Path, h.text(f.Path), f.content)
	}
	for _, path := range []string{serverCertPath, clusterKeyPath, usersPath, backupCertPath} {
		h.wantMode(path, 0o640, "weensydb-services")
	}
	h.wantMode(appCertDir+"/shop.pem", 0o640, "weensydb-secrets")
	h.wantMode(scrapeCertPath, 0o640, "prometheus")
	h.wantMode(adminCertPath, 0o600, "")
	h.wantMode(archiveEnvPath, 0o600, "")
	h.wantMode(configPath, 0o644, "")
	h.wantMode(appCertDir, fs.ModeDir|0o755, "")

	installed := h.state()
	must(t, os.Chmod(h.path(adminCertPath), 0o644))
	h.write(configDir+"/.users.tmp", "left by a killed run")
	wantEqual(t, "output", h.install(b, consent{}), "db1: up to date")
	h.wantControls()
	wantState(t, "after a rerun", h.state(), installed)
}

func TestSecretsAndBundlesArePrivate(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0))
	s := generated(t, oneShard+shop)
	for _, dir := range []string{"secrets", "bundles"} {
		wantEqual(t, ".gitignore", s.read(dir+"/.gitignore"), "*\n")
		for name, file := range stateOf(t, s.path(dir)) {
			wantEqual(t, "access to "+dir+name, file[4:10], "------")
		}
	}
}

func TestOnlyChangedServicesReload(t *testing.T) {
	h, s := newMember(t, allRoles)
	const proxy, archiver = "reload-or-restart weensydb-proxy.service", "restart --no-block weensydb-archive.service"
	h.update(s, allRoles+"blog = {machines = ['db1'], port = 2000}")
	h.wantControls("restart " + proxyUnit)
	s.write("secrets/archive.env", "WEENSYDB_ARCHIVE_KEEP=30d")
	h.update(s, s.read(descriptionName))
	h.wantControls(archiver)
	s.renew()
	h.install(s.bundle("db1"), consent{})
	h.wantControls(proxy, archiver)
	h.update(s, replaced(t, s.read(descriptionName), "db3", "db4"))
	h.wantControls(proxy, archiver)
}

func TestStoppedServiceIsReported(t *testing.T) {
	h, s := newMember(t, allRoles)
	h.units[archiverUnit].active = false
	wantIn(t, h.update(s, allRoles), "db1: started weensydb-archive.service, which was not running")
	h.wantControls("restart --no-block weensydb-archive.service")
}

func TestEmptyNodeFollowsItsSettings(t *testing.T) {
	h, s := newHost(t, "db1"), newSite(t)
	h.update(s, oneShard)
	h.update(s, oneShard+shop)
	h.wantControls()
	h.update(s, twoShards+shop)
	h.wantControls("restart --no-block weensydb.service")
	h.units[serverUnit].active = false
	wantEqual(t, "output", h.update(s, twoShards+shop), "db1: up to date\ndb1: started the empty node")
}

func TestOwnServerOfAnApplicationsMachine(t *testing.T) {
	s := generated(t, replaced(t, single+shop, "}", ", port = 11211}"))
	h := newHost(t, "app")
	h.busyPort = "11211" // by the package's server
	wantEqual(t, "output", h.install(s.bundle("app"), consent{}), "app: installed")
	wantEqual(t, "running", h.running(), proxyUnit)

	h = newHost(t, "app")
	h.busyPort = "11211"
	h.write(configPath, "cache = true\n")
	h.refuses(s.bundle("app"), allConsent, "cannot use port 11211")
	h.update(s, single+shop)
	wantEqual(t, "running", h.running(), proxyUnit+" "+serverUnit)
	wantEqual(t, "configuration", h.text(configPath), "cache = true\n")
}

func TestChangedAddressOfTheProxy(t *testing.T) {
	h, s := newHost(t, "app"), newSite(t)
	h.update(s, single+shop)
	h.busyPort = "11212" // by the proxy
	s.generate(replaced(t, single+shop, "}", ", listen = '"+foreignAddress+"'}"))
	h.refuses(s.bundle("app"), allConsent, "cannot listen on "+foreignAddress)
	h.update(s, replaced(t, single+shop, "}", ", listen = '0.0.0.0'}"))
	h.wantControls("disable --now weensydb-proxy-127.0.0.1_11212.socket", "restart "+proxyUnit)
	h.update(s, single+shop)
	h.wantControls("disable --now weensydb-proxy-0.0.0.0_11212.socket", "restart "+proxyUnit)

	h.busyPort = "11213"
	s.generate(replaced(t, single+shop, "}", ", port = 11213}"))
	h.refuses(s.bundle("app"), allConsent, "cannot use port 11213")
}

func TestScrapedProxies(t *testing.T) {
	const scraped = "scrape-proxies = true\n" + single + shop
	h, s := newHost(t, "app"), newSite(t)
	h.update(s, single+shop)
	h.busyPort = "6166"
	s.generate(scraped)
	h.refuses(s.bundle("app"), allConsent, "cannot use port 6166")
	h.busyPort = ""
	wantIn(t, h.update(s, scraped), "the proxy now listens on 0.0.0.0:6166")
	h.wantControls("restart " + proxyUnit)
	wantIn(t, s.bundle("ops").text(configDir+"/prometheus.yml"), "job_name: weensydb-proxy\n")
	targets := strings.Join(strings.Fields(s.bundle("ops").text(configDir+"/proxies.json")), "")
	wantEqual(t, "targets", targets, `[{"targets":["app:6166"]}]`)
}

const onlyApplication = "shards = [['db2']]\n" + common + "[apps]\nblog = {machines = ['db1']}\n"

func TestRemovedRoles(t *testing.T) {
	h, s := newHost(t, "db1"), newSite(t)
	s.write("secrets/archive.env", "AWS_SECRET_ACCESS_KEY=hush")
	h.update(s, allRoles)
	h.update(s, onlyApplication)
	wantEqual(t, "running", h.running(), proxyUnit)
	var files []string
	for name, file := range stateOf(t, h.path("/etc")) {
		if file[0] == '-' {
			files = append(files, filepath.Base(name))
		}
	}
	slices.Sort(files)
	wantEqual(t, "files", strings.Join(files, " "),
		"archive.env blog.pem bundle.json ca.crt proxy.toml weensydb-proxy-127.0.0.1_11212.socket "+
			"weensydb-proxy.service weensydb.toml")
	for _, path := range []string{configPath, archiveEnvPath} {
		wantEqual(t, path, h.text(path), strings.Join(packageDefaults[path], "\n")+"\n")
	}
	h.wantMode(configPath, 0o644, "")

	h.update(s, allRoles) // without --replace
	wantEqual(t, "running units", len(strings.Fields(h.running())), 5)
	h.update(s, oneShard)
	wantEqual(t, "running", h.running(), serverUnit)
}

func TestMissingPrograms(t *testing.T) {
	h, b := newHost(t, "db1"), generated(t, allRoles).bundle("db1")
	delete(h.groups, "prometheus")
	wantIn(t, h.install(b, consent{}), "Prometheus is not installed")
	h.groups["prometheus"] = newGroupID(1)
	wantEqual(t, "output", h.install(b, consent{}), "db1: up to date")
	h.wantMode(scrapeCertPath, 0o640, "prometheus")

	must(t, os.RemoveAll(h.path(configDir)))
	_, err := install(h.machine, b, consent{})
	wantError(t, err, "install the Debian package first")
}

func TestBundleOfAnotherMachine(t *testing.T) {
	h, s := newHost(t, "localhost"), generated(t, oneShard)
	h.refuses(s.bundle("db1"), allConsent, "is for another machine", "--machine db1")
	h.refuses(s.bundle("db1"), consent{Machine: "db2"}, "is for db1, not for db2")
	h.install(s.bundle("db1"), consent{Machine: "DB1"})
	h.install(s.bundle("db1"), consent{})
	h.isNamed = func(string) bool { return true }
	h.refuses(s.bundle("db2"), allConsent, "was set up as db1", "--machine db2")
}

func TestOlderBundle(t *testing.T) {
	h, s := newHost(t, "db1"), generated(t, oneShard)
	old := s.bundle("db1")
	h.update(s, oneShard+shop)
	h.refuses(old, allConsent, "older than the installed one")
	wantIn(t, h.update(s, oneShard), "removed users: shop") // the earlier description
}

func TestOtherCA(t *testing.T) {
	other, s := generated(t, oneShard+shop), generated(t, single) // the other bundles are older
	s.generate(oneShard + shop)
	for _, name := range []string{"db1", "ops", "app"} {
		h := newHost(t, name)
		h.install(s.bundle(name), consent{})
		h.refuses(other.bundle(name), consent{Replace: true}, "another CA than /etc/weensydb/ca.crt", "--new-secrets")
		h.install(other.bundle(name), consent{NewSecrets: true})
	}

	h := newHost(t, "db1")
	h.install(s.bundle("db1"), consent{})
	s.write("secrets/ca.crt", other.read("secrets/ca.crt")+s.read("secrets/ca.crt"))
	s.write("secrets/ca.key", other.read("secrets/ca.key"))
	wantIn(t, h.update(s, oneShard+shop), "installed") // it still trusts the first CA
}

func TestOtherClusterKey(t *testing.T) {
	for _, name := range []string{"db1", "ops"} {
		h, s := newHost(t, name), newSite(t)
		h.update(s, oneShard)
		old := s.read("secrets/cluster.key")
		next, err := transport.NewKeyText()
		must(t, err)
		for key, reason := range map[string]string{next: "copy that file", next + old: "skips a step"} {
			s.write("secrets/cluster.key", key)
			s.generate(oneShard)
			h.refuses(s.bundle(name), consent{Replace: true}, reason, "--new-secrets")
		}
		for _, key := range []string{old + next, next + old, next} { // a rotation
			s.write("secrets/cluster.key", key)
			h.update(s, oneShard)
		}
		s.write("secrets/cluster.key", old)
		s.generate(oneShard)
		h.install(s.bundle(name), consent{NewSecrets: true})
	}
}

func TestEditsByHand(t *testing.T) {
	h, s := newHost(t, "db1"), newSite(t)
	h.update(s, allRoles)
	h.write(quotasPath, "a 1G\n")
	h.write(profilePath, "umask 077\n") // the next bundle removes it
	s.generate(oneShard + shop)
	h.refuses(s.bundle("db1"), consent{NewSecrets: true}, quotasPath, profilePath, "directory secrets", "--replace")
	h.install(s.bundle("db1"), consent{Replace: true})
	wantEqual(t, "quotas", h.text(quotasPath), s.bundle("db1").text(quotasPath))
	wantEqual(t, "copies", h.text(quotasPath+".replaced")+h.text(profilePath+".replaced"), "a 1G\numask 077\n")
	h.wantMode(quotasPath+".replaced", 0o600, "")
}

func TestLinkIsReplacedAndItsTargetKept(t *testing.T) {
	h, b := newHost(t, "db1"), generated(t, single).bundle("db1")
	h.write("/etc/ssl/shared.pem", "of another program")
	must(t, os.Symlink("../ssl/shared.pem", h.path(serverCertPath)))
	h.refuses(b, consent{}, serverCertPath)
	h.install(b, consent{Replace: true})
	h.wantMode(serverCertPath, 0o640, "weensydb-services")
	wantEqual(t, "target", h.text("/etc/ssl/shared.pem"), "of another program")
}

func TestDamagedFilesOfTheMachine(t *testing.T) {
	for _, c := range [][3]string{
		{manifestPath, "{", "delete that file"},
		{configPath, "dir = ", "correct that file"},
		{usersPath, "admin", "correct or delete that file"},
	} {
		h, s := newMember(t, oneShard)
		h.write(c[0], c[1])
		h.refuses(s.bundle("db1"), allConsent, c[0], c[2])
		must(t, os.Remove(h.path(c[0])))
		wantIn(t, h.install(s.bundle("db1"), consent{}), "db1: installed")
		h.wantControls()
	}
}

// configOfTheGuide is from docs/production.md of 0.5.0.
const configOfTheGuide = `memcache = [":11211"]
weensy = [":6162"]
http = ":6163"          # metrics, the console and the gRPC API

tls-cert = "/etc/weensydb/server.pem"
tls-key = "/etc/weensydb/server.pem"
tls-client-ca = "/etc/weensydb/ca.crt"
auth-file = "/etc/weensydb/users"
quota-file = "/etc/weensydb/quotas"
disable-flush = true    # reject flush_all, even from administrators

dir = "/var/lib/weensydb/data"
memory = "4G"
retain-log = "1G"       # old log that is kept for continuous backup
max-item-size = "1MiB"  # fixed for the life of the cluster
evict = "none"

cluster = ":6164"
cluster-key = "/etc/weensydb/cluster.key"
advertise = "db1.example.com:6164"
join = ["db1.example.com:6164", "db2.example.com:6164", "db3.example.com:6164"]
bootstrap = 3
`

const adopted = `shards = [["db1.example.com", "db2.example.com", "db3.example.com"]]
memory = "4G"
admin = "ops.example.com"
[apps]
app = {machines = ["app.example.com"]}
`

// newMemberByHand follows the guide of 0.5.0, with the secrets of a site.
func newMemberByHand(t *testing.T, s *site) *host {
	h := newHost(t, "db1.example.com")
	h.groups["weensydb-secrets"] = newGroupID(2)
	for path, content := range map[string]string{
		configPath: configOfTheGuide, quotasPath: "# prefix and size\n", serverCertPath: "shared by all nodes",
		caPath: s.read("secrets/ca.crt"), clusterKeyPath: s.read("secrets/cluster.key"),
		usersPath: "admin - read,write,admin *\napp - read,write *\nbackup - admin *\nprometheus - read no-keys:\n" +
			"reports - read,write reports:\n",
	} {
		h.write(path, content)
		must(t, os.Chown(h.path(path), -1, newGroupID(2)))
		must(t, os.Chmod(h.path(path), 0o640))
	}
	h.write(dropInPath(serverUnit), "[Service]\nSupplementaryGroups=weensydb-secrets\n")
	h.loaded = h.unitFiles()
	h.join(0)
	return h
}

func TestAdoption(t *testing.T) {
	s := generated(t, adopted)
	h := newMemberByHand(t, s)
	h.refuses(generated(t, adopted).bundle(h.name), consent{Replace: true}, "another CA")
	b := s.bundle(h.name)
	h.refuses(b, consent{}, "written or edited by hand", configPath, "--remove-users reports")
	h.refuses(b, allConsent, "their password: reports;")
	h.refuses(b, consent{Replace: true, RemoveUsers: []string{"app"}}, "their password: reports;")
	output := h.install(b, consent{Replace: true, RemoveUsers: []string{"reports"}})
	wantIn(t, output, "removed users: reports\n",
		"restart needed for max-backup-age, max-conns-per-user, max-item-size, metrics-names, the group")
	h.wantControls()
	wantEqual(t, "copy", h.text(configPath+".replaced"), configOfTheGuide)
}

func TestAdoptionNamesUsersWithPasswords(t *testing.T) {
	s := generated(t, adopted+"reports = {prefix = 'reports:'}\n")
	h := newMemberByHand(t, s)
	h.write(usersPath, replaced(t, h.text(usersPath), "app -", "app sha256:"+checksum("password")))
	h.refuses(s.bundle(h.name), allConsent, "their password: app;")
	h.install(s.bundle(h.name), consent{Replace: true, RemoveUsers: []string{"app"}})
}

func TestMemberByHandNeedsANodesBundle(t *testing.T) {
	s := generated(t, strings.NewReplacer("db1", "db4", "ops", "db1").Replace(adopted))
	h := newMemberByHand(t, s)
	h.refuses(s.bundle(h.name), allConsent, "the bundle has no node") // only root could read the cluster key
}

// effectiveLines omits comments and empty lines.
func effectiveLines(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

func TestPackageDefaults(t *testing.T) {
	for path, want := range packageDefaults {
		text := testutil.ReadSource(t, "../../../deploy/debian/"+filepath.Base(path))
		wantEqual(t, path, fmt.Sprint(effectiveLines(text)), fmt.Sprint(want))
		wantEqual(t, "an edited "+path+" is the default", isPackageDefault(path, text+"a = 1\n"), false)
	}
}

// An upgrade may keep the file of an earlier release.
func TestPackageDefaultsOfEveryRelease(t *testing.T) {
	testutil.NeedTools(t, "git")
	for path, releases := range map[string]string{
		configPath:     "e19f093 72421ec 8fb56d22 5c415246 6a2167a0 11e1b9e5 650c6618",
		archiveEnvPath: "5c415246 6a2167a0 11e1b9e5 650c6618",
	} {
		for commit := range strings.FieldsSeq(releases) {
			text, err := exec.Command("git", "show", commit+":deploy/debian/"+filepath.Base(path)).Output()
			if err != nil {
				testutil.Lacks(t, "the commit "+commit)
			}
			wantEqual(t, commit+": "+path+" is the default", isPackageDefault(path, string(text)), true)
		}
	}
}
