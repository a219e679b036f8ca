package main

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// oldChart returns the directory of the chart of release 0.3.0.
func oldChart(t *testing.T) string { return chartAt(t, "72421ec") }

// chartAt returns the directory of a commit's chart.
func chartAt(t *testing.T, commit string) string {
	dir := t.TempDir()
	shell{dir: ".."}.run(t, `git archive "$2":deploy/chart | tar -xC "$1"`, dir, commit)
	return dir
}

// parentChart returns the directory of a chart that depends on another under some aliases.
func parentChart(t *testing.T, chart string, aliases ...string) string {
	dir := t.TempDir()
	must(t, os.CopyFS(filepath.Join(dir, "charts", "weensydb"), os.DirFS(chart)))
	text := "apiVersion: v2\nname: app\nversion: 1.0.0\ndependencies:\n"
	values := ""
	for _, alias := range aliases {
		values += alias + ": {auth: {users: {app: {prefixes: [app]}}}}\n"
		text += fmt.Sprintf("- {name: weensydb, version: '*', alias: %s, condition: %[1]s.enabled}\n", alias)
	}
	must(t, os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte(text), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "values.yaml"), []byte(values), 0o600))
	return dir
}

// wantRendered checks how often each text occurs in the output for some values.
func (s shell) wantRendered(t *testing.T, chart, values string, want map[string]int, flags ...string) string {
	t.Helper()
	out, err := s.render(t, chart, values, flags...)
	if err != nil {
		t.Fatalf("%s: %v\n%s", values, err, out)
	}
	for text, count := range want {
		if got := strings.Count(out, text); got != count {
			t.Errorf("%s: %q occurs %d times, want %d", values, text, got, count)
		}
	}
	return out
}

// Helm drops a key without a value from the values of a parent chart.
func TestChartGrantsAllKeysOnlyExplicitly(t *testing.T) {
	t.Parallel()
	sh, parent := helmShell(t, os.DevNull), parentChart(t, "chart", "db")
	withUser := func(name, prefixes string) {
		values := fmt.Sprintf("db: {auth: {users: {%s: {rights: [read], prefixes: %s}}}}", name, prefixes)
		must(t, os.WriteFile(filepath.Join(parent, "values.yaml"), []byte(values), 0o600))
	}
	for _, name := range []string{"app", "shop"} {
		withUser(name, "")
		others := map[string]string{"app": "{}", "shop": "db: {auth: {users: {app: {prefixes: [a]}}}}"}
		if out, err := sh.render(t, parent, others[name]); err == nil || !regexp.MustCompile(name+"[./]prefixes").MatchString(out) {
			t.Errorf("%s with empty prefixes: %v\n%.300s", name, err, out)
		}
	}
	withUser("app", `["*"]`)
	sh.wantRendered(t, parent, "{}", map[string]int{"app.password": 1})
}

func TestChartAsDependency(t *testing.T) {
	t.Parallel()
	sh, parent := helmShell(t, os.DevNull), parentChart(t, "chart", "carts", "pages")
	const selects = `selector: {"matchLabels":{"app.kubernetes.io/component":"server","app.kubernetes.io/instance":"db","app.kubernetes.io/name":`
	for values, want := range map[string]map[string]int{
		"{carts: {enabled: true}, pages: {enabled: false}}":            {"kind: StatefulSet": 1, "serviceName: db-weensydb-pods": 1, selects + `"weensydb"`: 1},
		"{pages: {nameOverride: p}}":                                   {"serviceName: db-weensydb-pods": 1, "serviceName: db-p-pods": 1, selects + `"p"`: 1},
		"{carts: {fullnameOverride: c}, pages: {fullnameOverride: p}}": {"serviceName: c-pods": 1, selects + `"carts"`: 1, selects + `"pages"`: 1},
	} {
		sh.wantRendered(t, parent, values, want)
	}
	for _, values := range []string{"{}", "{carts: {nameOverride: a, fullnameOverride: c}, pages: {nameOverride: a}}"} {
		if out, err := sh.render(t, parent, values); err == nil || !strings.Contains(out, "nameOverride for one that is not installed yet") {
			t.Errorf("%s: the aliases collide: %v\n%.500s", values, err, out)
		}
	}
}

// conventions sets the values that other charts have too, and enables all objects but those of a restore.
const conventions = `
mode: cluster
shards: 2
backup: {enabled: true, claim: a}
monitoring: {podMonitor: true, rules: true}
commonLabels: {team: payments}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}
serviceAccount: {create: true, annotations: {role: reader}}
service:
  type: LoadBalancer
  annotations: {scheme: internal}
  labels: {exposed: "yes"}
  nodePorts: {memcache: 31211}
  externalTrafficPolicy: Local
  loadBalancerClass: example.com/a
  loadBalancerSourceRanges: [192.0.2.0/24]
extraEnv: [{name: TZ, value: UTC}]
extraVolumes: [{name: scratch, emptyDir: {}}]
extraVolumeMounts: [{name: scratch, mountPath: /scratch}]
`

func TestChartConventions(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	const servers, pods = 2, 4 // with those of the two jobs
	out := sh.wantRendered(t, "chart", conventions, map[string]int{
		`"key":"disk"`: pods, `serviceAccountName: "db-weensydb"`: pods, "kind: ServiceAccount": 1, `{"role":"reader"}`: 1,
		`"podAntiAffinity"`: servers, `"whenUnsatisfiable":"ScheduleAnyway"`: servers, `"weensydb/shard":"1"}},"maxSkew":1`: 1,
		"type: LoadBalancer": 1, `{"scheme":"internal"}`: 1, `"exposed":"yes"`: 1, "nodePort: 31211": 1, "192.0.2.0/24": 1,
		"name: TZ": servers, "emptyDir": servers, "mountPath: /scratch": servers, "WEENSYDB_ALLOW_MOVE": servers,
		"appProtocol: tls": 4, "appProtocol: https": 2, `"runAsUser":65532`: pods, "RetentionPolicy": 0,
	})
	if objects := strings.Count(out, "\nkind: "); strings.Count(out, "payments") != objects+pods {
		t.Errorf("the common label is not on exactly %d objects and %d pods", objects, pods)
	}
	const openShift = "--api-versions=security.openshift.io/v1"
	sh.wantRendered(t, "chart", conventions+"podSecurityContext: {fsGroup: 7}", map[string]int{"65532": 0, `"fsGroup":7`: pods, `"runAsNonRoot":true`: pods}, openShift)
	sh.wantRendered(t, "chart", "{tls: {enabled: false}, affinity: {podAntiAffinity: {}}, topologySpreadConstraints: []}",
		map[string]int{"appProtocol: tcp": 4, "appProtocol: http\n": 2, "topologyKey": 0})
	sh.wantRendered(t, "chart", "{mode: cache, cache: {warmRestart: true}, resources: {limits: {memory: 16Gi}}}",
		map[string]int{"terminationGracePeriodSeconds: 291\n": 1, "volumeClaimTemplates": 1, "--ssd": 0, "{whenDeleted: Delete, whenScaled: Delete}": 1})
}

// TestChartForGitOps follows the manual's recipe.
func TestChartForGitOps(t *testing.T) {
	t.Parallel()
	sh, page := helmShell(t, os.DevNull), manualPage(t)
	values := "mode: cluster\n" + regexp.MustCompile("(?s)```yaml\n(requireExistingSecrets.*?)```").FindStringSubmatch(page)[1]
	first := sh.wantRendered(t, "chart", values, map[string]int{"kind: Secret": 0, `"type":"OnDelete"`: 1})
	if second, _ := sh.render(t, "chart", values); first != second {
		t.Error("a second run renders other objects")
	}
	command := regexp.MustCompile(`(?m)^(helm template .*) \| kubectl .*create`).FindStringSubmatch(page)[1]
	secrets := sh.run(t, strings.NewReplacer("deploy/", "", "my-values.yaml", testutil.TempFile(t, "mode: cluster")).Replace(command))
	mounted := regexp.MustCompile(`secretName: "(.*)"`).FindAllStringSubmatch(first, -1)
	for _, name := range mounted { // those of the servers, and the key of the job
		if len(mounted) != 4 || !strings.Contains(secrets, "name: "+name[1]+"\n") {
			t.Errorf("the recipe does not create %s, one of %d Secrets", name[1], len(mounted))
		}
	}
}

// TestDocumentedNamesPassOpenSSL needs OpenSSL, because Go also accepts a wildcard such as *.db-weensydb-pods.
func TestDocumentedNamesPassOpenSSL(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "openssl", "git", "tar")
	sh := helmShell(t, os.DevNull)
	names := regexp.MustCompile("`(db-weensydb(?:-0)?\\.[^`]+)`").FindAllStringSubmatch(manualPage(t), -1)
	for _, chart := range []string{"chart", oldChart(t)} {
		out := sh.wantRendered(t, chart, "{mode: cache, replicas: 2}", nil, "--namespace=shop")
		certificate, err := base64.StdEncoding.DecodeString(regexp.MustCompile(`(?m)^  tls.crt: (\S+)$`).FindStringSubmatch(out)[1])
		must(t, err)
		for _, match := range names {
			name := strings.Replace(match[1], "NAMESPACE", "shop", 1)
			if verdict := sh.run(t, `printf %s "$1" | openssl x509 -noout -checkhost "$2"`, string(certificate), name); !strings.Contains(verdict, "does match") {
				t.Errorf("%s: %s", chart, verdict)
			}
		}
	}
	if len(names) < 2 {
		t.Errorf("the manual has only the names %q", names)
	}
}
