package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/base/version"
	"weensydb/internal/testutil"
)

// helmShell returns a shell in which helm ignores the user's configuration, and knows only the
// cluster of kubeconfig.
func helmShell(t *testing.T, kubeconfig string) shell {
	testutil.NeedTools(t, "helm", "sh")
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "HELM_KUBE") {
			t.Fatalf("%s would send this test to another cluster: unset it", name)
		}
	}
	home := t.TempDir()
	return shell{".", []string{"GOGC=400", "KUBECONFIG=" + kubeconfig, "KUBECACHEDIR=" + home, "HELM_CACHE_HOME=" + home, "HELM_CONFIG_HOME=" + home, "HELM_DATA_HOME=" + home}}
}

// render runs helm template for a release named db, with values in YAML.
func (s shell) render(t *testing.T, chart, values string, flags ...string) (string, error) {
	args := append([]string{"template", "db", chart, "-f", testutil.TempFile(t, values)}, flags...)
	out, err := s.command("helm", args...).CombinedOutput()
	return string(out), err
}

func manualPage(t *testing.T) string {
	text, err := os.ReadFile("../docs/kubernetes.md")
	must(t, err)
	return string(text)
}

// inPodSpec begins the one example that does not hold values of the chart. TestKubernetes runs it.
const inPodSpec = "# in the pod's spec"

func TestChartFiles(t *testing.T) {
	t.Parallel()
	read := func(name string) string {
		text, err := os.ReadFile(name)
		must(t, err)
		return string(text)
	}
	if want := "\nversion: " + version.Source + "\nappVersion: " + version.Source + "\n"; !strings.Contains(read("chart/Chart.yaml"), want) {
		t.Errorf("chart/Chart.yaml lacks %q", want)
	}
	// A chart cannot read a file outside its directory, and a symbolic link fails on Windows.
	for _, name := range []string{"alerts.yml", "dashboard.json"} {
		if read("chart/"+name) != read(name) {
			t.Errorf("copy %s to chart/%[1]s", name)
		}
	}
	sh := helmShell(t, os.DevNull)
	sh.run(t, "helm lint --strict chart")
	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(manualPage(t), -1)
	for _, example := range examples {
		if !strings.HasPrefix(example[1], inPodSpec) {
			sh.run(t, `printf %s "$1" | helm template db chart -f -`, example[1])
		}
	}
	if len(examples) == 0 {
		t.Error("the manual has no example of values")
	}
}

func TestChartEnablesLeaseReadsInEveryShard(t *testing.T) {
	t.Parallel()
	out, err := helmShell(t, os.DevNull).command("helm", "template", "db", "chart", "--set", "mode=cluster,shards=2,settings.lease-reads=true").CombinedOutput()
	if n := strings.Count(string(out), "- --lease-reads=true\n"); err != nil || n != 2 {
		t.Errorf("%d StatefulSets have the flag, want 2: %v", n, err)
	}
}

func TestChartPassesTheEvictionPolicy(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	for values, want := range map[string]int{
		"mode=single":           1,
		"mode=cluster,shards=2": 2,
		"mode=cluster,backup.claim=a,backup.restore=b": 2, // the StatefulSet and "cluster init"
	} {
		out, err := sh.command("helm", "template", "db", "chart", "--set", values+",settings.evict=expiring").CombinedOutput()
		if n := strings.Count(string(out), "- --evict=expiring\n"); err != nil || n != want {
			t.Errorf("%s: %d containers have the flag, want %d: %v", values, n, want, err)
		}
	}
}

func TestChartPassesQuotasToEveryShard(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	const values = `{mode: cluster, shards: 2, tls: {enabled: false},
		quotas: {"*": 1.5Gi, "*a": 0, "#a b\n": 1073741824, "é:": 1K, é: null}}`
	const file = `quotas: |
    "#a b\n" 1073741824
    "*" 1.5Gi
    "*a" 0
    "é:" 1K
`
	sh.wantRendered(t, "chart", values, map[string]int{file: 1, "--quota-file=": 2, "name: db-weensydb-quotas": 3})
	sh.wantRendered(t, "chart", "quotas: {a: null}", map[string]int{"-quota": 0, "ConfigMap": 0})
}

func TestChartArchivesToS3(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	const values = "archive: {enabled: true, url: s3://b/p, credentialsSecret: s3, recipients: [age1a, age1b], settings: {keep: 14d}}\n"
	sh.wantRendered(t, "chart", values+"mode: cluster\nshards: 2\nmonitoring: {podMonitor: true}", map[string]int{
		`- "s3://b/p"`: 1, `secretRef: {name: "s3"}`: 1, "- --recipient=age1": 2, "- --keep=14d\n": 1, "- --retain-log=1GiB\n": 2,
		"replacement: weensydb-archiver": 1, `"name":"db-weensydb-archive"`: 1,
	})
	sh.wantRendered(t, "chart", values+"settings: {retain-log: 4G, short-touches: true}\ntls: {enabled: false}\nauth: {enabled: false}",
		map[string]int{"--retain-log=": 1, "--retain-log=4G": 1, "--short-touches=true": 1, "--user=": 0, "s3-ca": 0})
	const private = `archive: {enabled: true, url: "s3://b/a@b", caSecret: ceph,
		settings: {s3-virtual-hosted: true, s3-sse: "aws:kms", s3-sse-kms-key: "arn:aws:kms:r:1:key/k"}}`
	sh.wantRendered(t, "chart", strings.ReplaceAll(private, "\t", " "), map[string]int{
		"- --s3-ca=/secrets/s3-ca/ca.crt\n": 1, "mountPath: /secrets/s3-ca,": 1, `secretName: "ceph"`: 1,
		"- --s3-virtual-hosted=true\n": 1, "- --s3-sse=aws:kms\n": 1, "- --s3-sse-kms-key=arn:aws:kms:r:1:key/k\n": 1,
	})
	sh.wantRendered(t, "chart", values+"mode: cluster\nshards: 2\nsettings: {max-backup-age: 1d}",
		map[string]int{"--max-backup-age=1d": 2})
}

func TestChartAcceptsSufficientMemory(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	for _, values := range []string{
		"{mode: cluster, settings: {memory: 768M}}",
		"{mode: cache, settings: {memory: 960M}}",
		"{mode: cluster, resources: {requests: null, limits: {memory: 128Mi}}}",
		"{mode: cache, resources: {requests: null, limits: {memory: 32Mi}}}",
		"resources: {requests: {cpu: 0.5, memory: 1e9}, limits: {cpu: 500m, memory: 1073741824}}",
		`resources: {requests: {memory: +.5Gi}, limits: {memory: "1E9"}}`,
	} {
		sh.wantRendered(t, "chart", values, nil)
	}
}

func TestChartWarnsOfNoMemoryForAHash(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	unusedServer := "--kube-apiserver=http://" + testutil.ReserveAddr(t)
	for values, want := range map[string]bool{
		"settings.memory=960M":                    true,
		"settings.memory=941M":                    false,
		"settings.memory=960M,auth.enabled=false": false,
	} {
		out, err := sh.command("helm", "install", "db", "chart", "--dry-run=client", unusedServer, "--set", "mode=cache,"+values).CombinedOutput()
		warned := strings.Contains(string(out), "password hash")
		if err != nil || warned != want || warned && !strings.Contains(string(out), "Raise the limit to 1043Mi") {
			t.Errorf("%s: %v, want a warning: %v\n%s", values, err, want, out[max(0, len(out)-1000):])
		}
	}
}

func TestChartWarnsOfNoMemoryForSockets(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	unusedServer := "--kube-apiserver=http://" + testutil.ReserveAddr(t)
	const limit = ",resources.requests=null,resources.limits.memory="
	for values, want := range map[string]string{
		"mode=cache" + limit + "32Mi":     "128Mi",
		"mode=single" + limit + "64Mi":    "128Mi",
		"mode=cluster" + limit + "128Mi":  "",
		"mode=cache,settings.memory=941M": "1056Mi",
		"mode=cache,settings.memory=909M": "",
	} {
		args := []string{"install", "db", "chart", "--dry-run=client", unusedServer, "--set", values}
		out, err := sh.command("helm", args...).CombinedOutput()
		_, advice, _ := strings.Cut(string(out), "under load. Allow at least ")
		if advice, _, _ = strings.Cut(advice, "."); err != nil || advice != want {
			t.Errorf("%s: %v, the advice is %q, want %q", values, err, advice, want)
		}
	}
}

func TestChartRejectsBadValues(t *testing.T) {
	t.Parallel()
	sh := helmShell(t, os.DevNull)
	for values, want := range map[string]string{
		"mode: replicated":                                 "'cache', 'single', 'cluster'",
		"replicaCount: 3":                                  "'replicaCount' not allowed",
		"replicas: 0":                                      "/replicas",
		"replicas: 3":                                      "set mode to cluster",
		"{mode: cluster, replicas: 4}":                     "3 or 5",
		"shards: 2":                                        "needs mode cluster",
		"{mode: cluster, shards: 0}":                       "/shards",
		"{mode: cluster, shards: 65}":                      "/shards",
		"podLabels: {weensydb/shard: a}":                   "must not set",
		"tls: {enable: false}":                             "'enable' not allowed",
		`auth: {enabled: "false"}`:                         "/auth/enabled",
		"auth: {enabled: null}":                            "missing property 'enabled'",
		"auth: {users: {app: null, admin: null}}":          "at least one user",
		"auth: {users: {a: {rights: [root]}}}":             "'read', 'write', 'admin'",
		"auth: {users: {a b: {rights: [read]}}}":           "must have only letters",
		"auth: {users: {backup: {rights: [read]}}}":        "reserved",
		"auth: {users: {admin: {prefixes: [a]}}}":          "cannot be limited",
		"auth: {users: {app: {prefixes: [a*]}}}":           "/auth/users/app/prefixes/0",
		`auth: {users: {app: {prefixes: ["a\nb"]}}}`:       "/auth/users/app/prefixes/0",
		`auth: {users: {app: {prefixes: [""]}}}`:           "/auth/users/app/prefixes/0",
		"auth: {enabled: false, existingSecret: a}":        "needs auth.enabled",
		"image: {tag: 0.3}":                                "/image/tag",
		"{mode: cluster, image: {tag: 0.7.0}}":             "needs an image of 0.8.0",
		"settings: {memory: 5x}":                           "/settings/memory",
		"settings: {idle-timeout: 30}":                     "/settings/idle-timeout",
		"settings: {dir: /tmp}":                            "'dir' not allowed",
		"{mode: cluster, settings: {durability: none}}":    "must be always",
		"{mode: cache, settings: {max-backup-age: 26h}}":   "remove settings.max-backup-age",
		"{mode: cache, settings: {short-touches: true}}":   "remove settings.short-touches",
		"settings: {lease-reads: true}":                    "lease-reads needs mode cluster",
		"{mode: cluster, settings: {lease-reads: 1}}":      "/settings/lease-reads",
		"settings: {evict: lru}":                           "/settings/evict",
		"{mode: cache, settings: {evict: expiring}}":       "must be any in mode cache",
		"resources: {limits: null}":                        "set resources.limits.memory",
		"storage: {size: 10GB}":                            "/storage/size",
		"podLabels: {app.kubernetes.io/name: a}":           "must not set",
		"networkPolicy: {clients: [{}]}":                   "/networkPolicy/clients/0",
		"backup: {enabled: true}":                          "backup.claim must name",
		"backup: {claim: a, restore: ../b}":                "/backup/restore",
		"{mode: cache, backup: {enabled: true, claim: a}}": "a cache has no backups",

		"quotas: {a: 1M, ab: null, ac: 1M}": `"ac" must not begin with the prefix "a"`,
		"quotas: {a*: 1M}":                  "not a pattern",
		`quotas: {"": 1M}`:                  "1 to 250 bytes",
		`quotas: {a: "1.5"}`:                "/quotas/a",
		"quotas: {a: 2000000T}":             "at most 2^60",

		"archive: {enabled: true}":                          "either archive.url or archive.claim",
		"archive: {enabled: true, url: s3://a, claim: a}":   "either archive.url or archive.claim",
		"archive: {url: /a}":                                "/archive/url",
		"archive: {recipients: [AGE-SECRET-KEY-1A]}":        "/archive/recipients/0",
		"{mode: cache, archive: {enabled: true, claim: a}}": "a cache has no log",

		"auth: {users: {app: {prefixes: []}}}":           "/auth/users/app/prefixes",
		"auth: {users: {app: {prefixes: null}}}":         "/auth/users/app/prefixes",
		`auth: {users: {app: {prefixes: ["*", a]}}}`:     "must be the only one",
		`auth: {users: {app: {prefixes: ["\u00a0"]}}}`:   "/auth/users/app/prefixes/0",
		"commonLabels: {app.kubernetes.io/instance: a}":  "must not set",
		"extraEnv: [{name: WEENSYDB_MEMORY, value: 9G}]": "use settings",
		"extraVolumes: [{name: data, emptyDir: {}}]":     "reserved",
		"{mode: cluster, requireExistingSecrets: true}":  "auth.existingSecret, clusterKey.existingSecret, tls.existingSecret",
		"cache: {warmRestart: true}":                     "need mode cache",
		"{mode: cache, cache: {ssdSize: 10G}}":           "storage.size must be at least",

		"service: {type: NodePort, loadBalancerSourceRanges: [192.0.2.0/24]}": "needs service.type LoadBalancer",
		"service: {loadBalancerClass: example.com/a}":                         "needs service.type LoadBalancer",

		"settings: {memory: 3G}":                              "needs 3539Mi",
		"{mode: cluster, settings: {memory: 800M}}":           "needs 1047Mi",
		"{mode: cache, settings: {memory: 961M}}":             "needs 1044Mi",
		"settings: {memory: 768M, max-item-size: 32M}":        "needs 1075Mi",
		"settings: {threads: 20000}":                          "raise the limit",
		"settings: {max-item-size: 65M}":                      "an eighth",
		"resources: {requests: null, limits: {memory: 512m}}": "raise the limit",
		"resources: {limits: {memory: 1G}}":                   "requests.memory (1Gi) must not exceed",
		"resources: {limits: {cpu: 0.4}}":                     "requests.cpu (500m) must not exceed",
		"resources: {limits: {memory: 4GB}}":                  "not a Kubernetes quantity",

		"backup: {enabled: true, claim: a, resources: {requests: null, limits: {memory: 4Mi}}}": "at least 16Mi",
	} {
		if out, err := sh.render(t, "chart", values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want %q in:\n%.500s", values, err, want, out)
		}
	}
	if out, _ := sh.command("helm", "template", strings.Repeat("a", 36), "chart").CombinedOutput(); !strings.Contains(string(out), "choose another release name") {
		t.Errorf("a name that is too long for a CronJob:\n%.500s", out)
	}
}
