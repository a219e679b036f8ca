package setup

import (
	"embed"
	"encoding/json"
	"path"
	"slices"
	"strings"
	"text/template"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/textio"
	"weensydb/internal/storage/quota"
)

// The places of the installed files.
const (
	configDir      = "/etc/weensydb"
	unitDir        = "/etc/systemd/system"
	configPath     = configDir + "/weensydb.toml"
	caPath         = configDir + "/ca.crt"
	clusterKeyPath = configDir + "/cluster.key"
	serverCertPath = configDir + "/server.pem"
	usersPath      = configDir + "/users"
	quotasPath     = configDir + "/quotas"
	appCertDir     = configDir + "/apps"
	adminCertPath  = configDir + "/admin.pem"
	backupCertPath = configDir + "/backup.pem"
	archiveEnvPath = configDir + "/archive.env"
	permitPath     = configDir + "/new-database" // while it exists, a single server may start without data
	profilePath    = "/etc/profile.d/weensydb.sh"
	scrapeCertPath = "/etc/prometheus/prometheus.pem"
)

// serverSecrets are the files that the server reads through its group.
var serverSecrets = []string{serverCertPath, usersPath, quotasPath, clusterKeyPath}

// The units of systemd. The package has the first two.
const (
	serverUnit   = "weensydb.service"
	archiverUnit = "weensydb-archive.service"
	proxyUnit    = "weensydb-proxy.service"
	backupTimer  = "weensydb-backup.timer"
	verifyTimer  = "weensydb-verify.timer"
)

func unitPath(unit string) string { return unitDir + "/" + unit }

// dropInPath names the file that lets a service of the package read the secrets.
func dropInPath(unit string) string { return unitPath(unit) + ".d/secrets.conf" }

// header begins every generated file that can have comments.
const header = "# Written by 'weensydb setup'. To change it, edit the description and install the new bundle.\n"

//go:embed templates
var templates embed.FS

// A composer collects the files of one machine.
type composer struct {
	*description
	secrets *secrets
	machine string
	files   []file
	err     error
}

// filesOf returns the files of all roles that a machine has.
func filesOf(machine string, d *description, s *secrets) ([]file, error) {
	c := &composer{description: d, secrets: s, machine: machine}
	c.add(caPath, forAll, s.ca.trusted)
	if i := slices.Index(d.hosts(), machine); i >= 0 {
		c.addNode(d.nodes[i])
	}
	c.addProxy()
	if machine == d.admin {
		c.addAdmin()
		c.addArchiver()
		c.addPrometheus()
	}
	return c.files, c.err
}

// add keeps a file that an earlier role has added.
func (c *composer) add(path string, readers access, content string) {
	if !slices.ContainsFunc(c.files, func(f file) bool { return f.Path == path }) {
		c.files = append(c.files, newFile(path, readers, content))
	}
}

func (c *composer) addLines(path string, readers access, lines []string) {
	c.add(path, readers, header+strings.Join(lines, "\n")+"\n")
}

// addTemplate fills the template that is named like the file.
func (c *composer) addTemplate(name string, data any) { c.addFilled(name, path.Base(name), data) }

func (c *composer) addFilled(name, source string, data any) {
	var text strings.Builder
	t, err := template.ParseFS(templates, "templates/"+source)
	if err == nil {
		err = t.Execute(&text, data)
	}
	c.fail(err)
	c.add(name, forAll, header+text.String())
}

func (c *composer) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

func (c *composer) certOf(user string) string {
	return c.secrets.certs[subject{name: user, id: findUser(c.secrets.users, user).Certificate}]
}

func (c *composer) addNode(n node) {
	config, err := encodeSettings(c.settingsOf(n))
	c.fail(err)
	c.add(configPath, forAll, header+config)
	c.add(serverCertPath, forServices, c.secrets.certs[subject{name: n.host, isNode: true}])
	c.add(usersPath, forServices, usersText(c.secrets.users))
	c.add(quotasPath, forServices, quotasText(c.quotas))
	if c.isCluster() {
		c.add(clusterKeyPath, forServices, c.secrets.clusterKey)
	}
	lacks := func(path string) bool { return !(&bundle{Files: c.files}).has(path) }
	service := dropIn{Secrets: slices.DeleteFunc(slices.Clone(serverSecrets), lacks)}
	if !c.isCluster() {
		settings, err := parseConfig(config)
		c.fail(err)
		service.Dir = escapeInUnit.Replace(settings.dir())
	}
	c.addTemplate(dropInPath(serverUnit), service)
}

// A dropIn fills the template of dropInPath.
type dropIn struct {
	Secrets []string // the files that the service reads through its group
	Dir     string   // of a single server, escaped
}

// escapeInUnit prepares text for the double quotes of an Environment line.
var escapeInUnit = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "%", "%%")

func usersText(users []auth.Entry) string {
	text := header
	for _, user := range users {
		text += user.String() + "\n"
	}
	return text
}

func quotasText(quotas []quota.Quota) string {
	text := header
	for _, q := range quotas {
		text += quotaLine(q) + "\n"
	}
	return text
}

// connection returns the variables with which a command logs in by a certificate.
func (c *composer) connection(cert string) []variable {
	return []variable{
		{"WEENSYDB_SERVER", strings.Join(c.addresses(weensyPort), ",")},
		{"WEENSYDB_TLS_CA", caPath},
		{"WEENSYDB_TLS_CLIENT_CERT", cert},
	}
}

func (c *composer) addAdmin() {
	c.add(adminCertPath, forRoot, c.certOf(adminUser))
	variables := c.connection(adminCertPath)
	if c.isCluster() {
		c.add(clusterKeyPath, forRoot, c.secrets.clusterKey)
		variables = append(variables,
			variable{"WEENSYDB_CLUSTER", strings.Join(c.addresses(clusterPort), ",")},
			variable{"WEENSYDB_CLUSTER_KEY", clusterKeyPath},
		)
	}
	var lines []string
	for _, v := range variables {
		lines = append(lines, "export "+v.Name+"="+textio.QuotePOSIX(v.Value))
	}
	c.addLines(profilePath, forAll, lines)
}

// reservedVariables are those that addArchiver sets.
var reservedVariables = []string{
	"ARCHIVE_URL", "WEENSYDB_ARCHIVE_HTTP", "WEENSYDB_SERVER", "WEENSYDB_TLS_CA", "WEENSYDB_TLS_CLIENT_CERT",
}

// escapeValue prepares text for double quotes, in which systemd and the shell have the same escapes.
var escapeValue = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`")

func (c *composer) addArchiver() {
	c.add(backupCertPath, forServices, c.certOf(backupUser))
	own := []variable{{"ARCHIVE_URL", c.archive}, {"WEENSYDB_ARCHIVE_HTTP", address("127.0.0.1", archiverPort)}}
	var lines []string
	for _, v := range slices.Concat(own, c.connection(backupCertPath), c.secrets.archiveEnv) {
		lines = append(lines, v.Name+`="`+escapeValue.Replace(v.Value)+`"`)
	}
	c.addLines(archiveEnvPath, forRoot, lines)
	c.addTemplate(dropInPath(archiverUnit), dropIn{})
	for _, unit := range []string{"weensydb-backup.service", backupTimer, "weensydb-verify.service", verifyTimer} {
		c.addTemplate(unitPath(unit), nil)
	}
}

// addPrometheus keeps the nodes in a file of their own, which Prometheus rereads by itself.
func (c *composer) addPrometheus() {
	c.add(scrapeCertPath, forPrometheus, c.certOf(prometheusUser))
	c.addTemplate(configDir+"/prometheus.yml", c.scrapesProxies)
	c.addTargets("targets.json", c.addresses(httpPort))
	if c.scrapesProxies {
		c.addTargets("proxies.json", c.proxyTargets())
	}
}

func (c *composer) addTargets(name string, addresses []string) {
	targets, err := json.MarshalIndent([]map[string][]string{{"targets": addresses}}, "", "  ")
	c.fail(err)
	c.add(configDir+"/"+name, forAll, string(targets)+"\n")
}
