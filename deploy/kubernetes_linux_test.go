package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// expect runs a client command against p, and checks that its output contains want. With a user,
// it uses TLS and the release's generated secrets.
func (p *pod) expect(user, args, want string) {
	n := p.n
	n.Helper()
	cmd := exec.Command(filepath.Join(n.image.root, "weensydb"), append(strings.Fields(args), "--server", p.ip+":11211")...)
	cmd.Env = []string{}
	if user != "" {
		ca := filepath.Join(n.TempDir(), "ca.crt")
		must(n.T, os.WriteFile(ca, n.secret("db-weensydb-tls")["ca.crt"], 0o600))
		cmd.Args = append(cmd.Args, "--user", user, "--tls-ca", ca, "--tls-server-name", fmt.Sprintf("%s.%s.%s.svc.%s", p.name, p.subdomain, n.name, n.domain))
		cmd.Env = []string{"WEENSYDB_PASSWORD=" + string(n.secret("db-weensydb-auth")[user+".password"])}
	}
	if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), want) {
		n.Fatalf("%s on %s as %q: want %q in:\n%s", args, p.name, user, want, out)
	}
}

func (n *namespace) expectMissing(resources ...string) {
	n.Helper()
	for _, resource := range resources {
		if _, err := n.call("GET", resource, ""); err == nil || !strings.Contains(err.Error(), "404") {
			n.Errorf("%s: %v, want none", resource, err)
		}
	}
}

func (n *namespace) setSecret(method, resource, name string, data map[string][]byte) {
	n.Helper()
	encoded, _ := json.Marshal(data)
	n.send(method, resource, fmt.Sprintf(`{"metadata": {"name": %q}, "data": %s}`, name, encoded))
}

type selector struct {
	MatchLabels      labels
	MatchExpressions []struct{ Key, Operator string }
}

func (s selector) selects(p *pod) bool {
	for _, e := range s.MatchExpressions {
		if e.Operator != "DoesNotExist" || p.labels[e.Key] != "" {
			return false
		}
	}
	return s.MatchLabels.selects(p)
}

type networkPolicy struct {
	Spec struct {
		PodSelector selector
		Ingress     []struct {
			Ports []struct{ Port int }
			From  []struct{ PodSelector *selector }
		}
	}
}

// testCaches covers a release without TLS and users, the shutdown delay, and then existing Secrets.
func testCaches(n *namespace) {
	const values = "mode=cache,replicas=2,antiAffinity=preferred,shutdown.delaySeconds=3600,settings.max-conns=100,settings.memory=67108864"
	n.apply("install", values+",tls.enabled=false,auth.enabled=false")
	pods := n.startServers()
	n.expectMissing("services/db-weensydb", "secrets/db-weensydb-tls", "secrets/db-weensydb-auth")
	if from := get[networkPolicy](n, "networkpolicies/db-weensydb").Spec.Ingress[0].From; len(from) != 1 || from[0].PodSelector == nil {
		n.Errorf("a cache without users admits %v, not only its namespace", from)
	}
	pods[0].expect("", "set k cached", "STORED")
	pods[1].expect("", "get k", "NOT_FOUND")
	for _, p := range pods {
		must(n.T, p.server.Process.Signal(syscall.SIGTERM))
		testutil.Eventually(n.T, "the delay has begun", func() bool { return p.logged("to end the delay") })
		if p.ready() == nil || p.live() != nil || p.logged("WARN") {
			n.Errorf("during the delay: ready: %v, live: %v, or there is a warning", p.ready(), p.live())
		}
		p.expect("", "set k late", "STORED")
		p.delete()
	}

	ca := certs.NewCA(n.T)
	issue := func(method, resource, name string) {
		pair := ca.Issue(name)
		cert, _ := os.ReadFile(pair.CertFile)
		key, _ := os.ReadFile(pair.KeyFile)
		n.setSecret(method, resource, "own", map[string][]byte{"tls.crt": cert, "tls.key": key, "users": []byte("nobody - read *")})
	}
	issue("POST", "secrets", "first")
	notes := n.apply("upgrade", values+",replicas=1,tls.existingSecret=own,auth.existingSecret=own,tls.extraNames={db.example.com}")
	if !strings.Contains(notes, "tls.extraNames has no effect") {
		n.Errorf("the notes do not say that the names are ignored:\n%s", notes)
	}
	n.expectMissing("secrets/db-weensydb-tls", "secrets/db-weensydb-auth")
	p := n.startServers()[0]
	issue("PATCH", "secrets/own", "renewed")
	p.updateSecrets()
	testutil.Eventually(n.T, "the renewed certificate is served", func() bool {
		config := ca.Client()
		config.ServerName = "127.0.0.1"
		conn, err := tls.Dial("tcp", p.ip+":11211", config)
		must(n.T, err)
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].Subject.CommonName == "renewed"
	})
}

const withBackups = "shutdown.delaySeconds=0,backup.enabled=true,backup.claim=backups"

// testSingleNode covers the defaults, changes to the users, and monitoring.
func testSingleNode(n *namespace) {
	if _, err := n.call("POST", "pods?dryRun=All", `{"metadata": {"name": "a"}, "spec": {"containers": [{"name": "a", "image": "a"}]}}`); err == nil || !strings.Contains(err.Error(), "violates PodSecurity") {
		n.Fatalf("a pod without a security context: %v", err)
	}
	n.apply("install", "shutdown.delaySeconds=0")
	n.expectMissing("poddisruptionbudgets/db-weensydb", "cronjobs/db-weensydb-backup", "podmonitors/db-weensydb", "secrets/db-weensydb-cluster-key")
	p := n.startServers()[0]
	p.expect("app", "set k durable", "STORED")
	if p.logged("WARN") {
		n.Error("the server warns about the default values")
	}
	p.expect("app", "snapshot", "permission denied")
	p.expect("", "get k", "TLS")

	before := get[statefulSet](n, "statefulsets/db-weensydb")
	const values = withBackups + ",monitoring.podMonitor=true,monitoring.rules=true,auth.users.admin=null,auth.users.shop.rights={write},auth.users.shop.prefixes={shop:}"
	n.apply("upgrade", values)
	if !reflect.DeepEqual(before, get[statefulSet](n, "statefulsets/db-weensydb")) {
		n.Error("a change of users restarts the pod")
	}
	if n.secret("db-weensydb-auth")["admin.password"] != nil {
		n.Error("a removed user keeps its password")
	}
	p.updateSecrets()
	testutil.Eventually(n.T, "the users are reloaded", func() bool { return p.logged("reloaded users") })
	p.expect("shop", "set shop:k v", "STORED")
	p.expect("shop", "set k v", "permission denied")
	p.expect("prometheus", "get k", "permission denied")
	n.checkMonitoring(p)

	old := n.secret("db-weensydb-auth")
	n.send("PATCH", "secrets/db-weensydb-auth", `{"data": {"shop.password": null}}`)
	n.apply("upgrade", values)
	for key, value := range n.secret("db-weensydb-auth") {
		if changed := string(value) != string(old[key]); changed != (key == "shop.password" || key == "users") {
			n.Errorf("after the deletion of one password, %s has changed: %v", key, changed)
		}
	}
	n.expectRefusal("upgrade", "mode=cluster", "mode cannot change")
	n.expectRefusal("upgrade", "fullnameOverride=other", "the name cannot change")
}

// testArchiver runs the archiver with TLS and a login, and restores in its pod.
func testArchiver(n *namespace) {
	n.apply("install", "shutdown.delaySeconds=0,archive.enabled=true,archive.claim=archives")
	server := n.startServers()[0]
	p := n.createPod("archiver", "", get[job](n, "deployments/db-weensydb-archive").Spec.Template)
	c := p.Containers[0]
	p.server = p.command(c, c.Args)
	p.do(func() (err error) { p.log, err = startLogged(n.T, p.name, p.server); return err })
	testutil.Eventually(n.T, "there is a base", func() bool { return p.logged("stored a base") })
	server.expect("app", "set k archived", "STORED")
	testutil.Eventually(n.T, "the write is archived", func() bool {
		return strings.Contains(p.exec(c, "archive", "restore", "/archive/archive", "/tmp/b", "--force", "--latest"), "1 item")
	})
}

// checkMonitoring scrapes p as the PodMonitor says.
func (n *namespace) checkMonitoring(p *pod) {
	type secretKey struct{ Name, Key string }
	type endpoint struct {
		Scheme, Port, Path string
		Relabelings        []struct{ TargetLabel, Replacement string }
		BasicAuth          struct{ Username, Password secretKey }
		TLSConfig          struct {
			ServerName string
			CA         struct{ Secret secretKey }
		}
	}
	monitor := get[struct {
		Spec struct {
			Selector            selector
			PodMetricsEndpoints []endpoint
		}
	}](n, "podmonitors/db-weensydb").Spec
	if !monitor.Selector.MatchLabels.selects(p) || fmt.Sprint(monitor.PodMetricsEndpoints[0].Relabelings) != "[{job weensydb}]" {
		n.Errorf("%+v does not scrape the pod as the job weensydb", monitor)
	}
	e, value := monitor.PodMetricsEndpoints[0], func(k secretKey) []byte { return n.secret(k.Name)[k.Key] }
	config := &tls.Config{ServerName: e.TLSConfig.ServerName, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(value(e.TLSConfig.CA.Secret))
	request, err := http.NewRequest("GET", fmt.Sprintf("%s://%s:%d%s", e.Scheme, p.ip, p.port(e.Port), e.Path), nil)
	must(n.T, err)
	request.SetBasicAuth(string(value(e.BasicAuth.Username)), string(value(e.BasicAuth.Password)))
	if metrics, err := fetch(httpClient(config), request); !strings.Contains(string(metrics), "\nweensydb_ready 1\n") {
		n.Errorf("the scrape: %v\n%s", err, metrics)
	}
	rules := get[struct{ Spec json.RawMessage }](n, "prometheusrules/db-weensydb").Spec
	alerts, _ := os.ReadFile("alerts.yml")
	if got, want := strings.Count(string(rules), `"alert":`), strings.Count(string(alerts), "- alert:"); got != want {
		n.Errorf("the PrometheusRule has %d alerts, want %d", got, want)
	}
}

type job struct {
	Spec struct{ Template podTemplate }
}

// checkRestore runs the backup job, loses the release with its data, and restores it as the manual
// says. The key k must then have the value want.
func (n *namespace) checkRestore(values, want string) {
	n.runJob(get[struct{ Spec struct{ JobTemplate job } }](n, "cronjobs/db-weensydb-backup").Spec.JobTemplate.Spec.Template)
	backups, _ := filepath.Glob(filepath.Join(n.disk, "backups", "*.backup"))
	if len(backups) != 1 {
		n.Fatalf("the backups are %q", backups)
	}
	restoring := values + ",backup.restore=" + filepath.Base(backups[0])
	n.expectRefusal("upgrade", restoring, "would stop the running servers")

	secrets := n.generatedSecrets()
	n.killAll()
	n.helm.run(n.T, `rm -r "$1"/data-*`, n.disk)
	n.helm.run(n.T, "helm uninstall db --namespace $1", n.name)
	n.send("POST", "persistentvolumeclaims", `{"metadata": {"name": "data-db-weensydb-0"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}`)
	n.expectRefusal("install", restoring, "needs empty volumes")
	n.send("DELETE", "persistentvolumeclaims/data-db-weensydb-0", "")

	n.apply("install", restoring)
	if len(n.startServers()) > 0 {
		n.Fatal("servers run during the restore")
	}
	n.expectRefusal("upgrade", values, "has not succeeded")
	n.runJob(get[job](n, "jobs/db-weensydb-restore").Spec.Template)
	n.send("PATCH", "jobs/db-weensydb-restore/status", `{"status": {"succeeded": 1}}`)
	n.apply("upgrade", values)
	n.send("GET", "persistentvolumeclaims/data-db-weensydb-0", "")
	for _, p := range n.startServers() {
		p.expect("app", "get k", want)
	}
	if !reflect.DeepEqual(secrets, n.generatedSecrets()) {
		n.Error("the new release has other secrets")
	}
}

func (n *namespace) generatedSecrets() map[string]map[string][]byte {
	type secret struct {
		Metadata struct{ Name string }
		Data     map[string][]byte
	}
	all := map[string]map[string][]byte{}
	for _, s := range get[struct{ Items []secret }](n, "secrets").Items {
		if strings.HasPrefix(s.Metadata.Name, "db-weensydb-") {
			all[s.Metadata.Name] = s.Data
		}
	}
	return all
}

// waitForVoters also waits until all of them have the key of p.
func (p *pod) waitForVoters(count int) {
	p.n.Helper()
	p.exec(p.Containers[0], "cluster", "status", "--wait", fmt.Sprint(count), "--timeout", testutil.Timeout.String())
}

// testCluster covers the first start, a rolling upgrade behind a sidecar, a lost volume, a new key, resizing
// and a restore.
func testCluster(n *namespace) {
	const values = withBackups + ",mode=cluster,settings.max-item-size=2MiB"
	n.apply("install", values)
	pods := n.startServers()
	pods[0].waitForVoters(3)
	pods[2].expect("app", "set k replicated", "STORED")
	expectInApplication := n.startSidecar()

	budget := get[struct {
		Spec struct {
			Selector       selector
			MaxUnavailable int
		}
	}](n, "poddisruptionbudgets/db-weensydb").Spec
	policy := get[networkPolicy](n, "networkpolicies/db-weensydb").Spec
	if !budget.Selector.MatchLabels.selects(pods[0]) || budget.MaxUnavailable != 1 {
		n.Errorf("the disruption budget is %+v", budget)
	}
	if rule := policy.Ingress[1]; !policy.PodSelector.MatchLabels.selects(pods[0]) || rule.Ports[0].Port != pods[0].port("cluster") || !rule.From[0].PodSelector.MatchLabels.selects(pods[1]) {
		n.Errorf("the network policy is %+v", policy)
	}
	if rules := pods[0].Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution; len(rules) != 1 || !rules[0].LabelSelector.MatchLabels.selects(pods[1]) {
		n.Errorf("the nodes may share a machine: %+v", rules)
	}

	secrets := n.generatedSecrets()
	n.apply("upgrade", values+",settings.log-format=json,settings.lease-reads=true")
	if len(secrets) != 3 || !reflect.DeepEqual(secrets, n.generatedSecrets()) {
		n.Fatalf("the upgrade has changed one of %d secrets", len(secrets))
	}
	for i := range 3 {
		if pods[2-i].delete(); i == 2 { // the pod on which a script would run cluster init
			must(n.T, os.RemoveAll(filepath.Join(n.disk, "data-db-weensydb-0")))
		}
		p := n.startServers()[2-i]
		p.waitForVoters(3)
		p.expect("app", "get k", "replicated")
		expectInApplication("get k", "replicated")
		if !p.logged(`"msg":"started"`) {
			n.Error("the new setting is not in effect")
		}
	}
	n.pods["application"].delete()

	// The first step of a rotation, which an upgrade must keep.
	key := filepath.Join(n.TempDir(), "cluster.key")
	must(n.T, os.WriteFile(key, secrets["db-weensydb-cluster-key"]["cluster.key"], 0o600))
	n.helm.run(n.T, "$1/weensydb cluster key add --cluster-key $2", n.image.root, key)
	added, _ := os.ReadFile(key)
	n.setSecret("PATCH", "secrets/db-weensydb-cluster-key", "db-weensydb-cluster-key", map[string][]byte{"cluster.key": added})
	n.apply("upgrade", values+",replicas=5")
	for _, p := range n.pods {
		p.updateSecrets()
	}
	last := n.startServers()[4]
	if last.waitForVoters(5); string(n.secret("db-weensydb-cluster-key")["cluster.key"]) != string(added) {
		n.Error("the upgrade has undone the rotation")
	}
	n.expectRefusal("upgrade", values, "cannot drop from 5 to 3")
	first := n.pods["db-weensydb-0"]
	var status struct {
		Nodes []struct {
			ID      uint64
			Address string
		}
	}
	must(n.T, json.Unmarshal([]byte(first.exec(first.Containers[0], "cluster", "status", "--json")), &status))
	for _, node := range status.Nodes {
		if name, _, _ := strings.Cut(node.Address, "."); name > "db-weensydb-2" {
			first.exec(first.Containers[0], "cluster", "remove", fmt.Sprint(node.ID))
			removed := n.pods[name]
			removed.server.Wait()
			removed.server = nil
			removed.delete()
		}
	}
	n.send("PATCH", "statefulsets/db-weensydb/scale", `{"spec": {"replicas": 3}}`)
	n.apply("upgrade", values)
	first.waitForVoters(3)

	n.checkRestore(values, "replicated")
	n.pods["db-weensydb-1"].waitForVoters(3)
}
