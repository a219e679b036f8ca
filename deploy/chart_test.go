package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/version"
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
	return shell{".", []string{"KUBECONFIG=" + kubeconfig, "KUBECACHEDIR=" + home, "HELM_CACHE_HOME=" + home, "HELM_CONFIG_HOME=" + home, "HELM_DATA_HOME=" + home}}
}

func TestChartFiles(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		must(t, err)
		return string(text)
	}
	if want := "\nversion: " + version.Source + "\nappVersion: " + version.Source + "\n"; !strings.Contains(read("chart/Chart.yaml"), want) {
		t.Errorf("chart/Chart.yaml lacks %q", want)
	}
	// A chart cannot read a file outside its directory, and a symbolic link fails on Windows.
	if read("chart/alerts.yml") != read("alerts.yml") {
		t.Error("copy alerts.yml to chart/alerts.yml")
	}
	sh := helmShell(t, os.DevNull)
	sh.run(t, "helm lint --strict chart")
	examples := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(read("../docs/kubernetes.md"), -1)
	for _, example := range examples {
		sh.run(t, `printf %s "$1" | helm template db chart -f -`, example[1])
	}
	if len(examples) == 0 {
		t.Error("the manual has no example of values")
	}
}

func TestChartEnablesLeaseReadsInEveryShard(t *testing.T) {
	out, err := helmShell(t, os.DevNull).command("helm", "template", "db", "chart", "--set", "mode=cluster,shards=2,settings.lease-reads=true").CombinedOutput()
	if n := strings.Count(string(out), "- --lease-reads=true\n"); err != nil || n != 2 {
		t.Errorf("%d StatefulSets have the flag, want 2: %v", n, err)
	}
}

func TestChartPassesTheEvictionPolicy(t *testing.T) {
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

func TestChartRejectsBadValues(t *testing.T) {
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
		"settings: {memory: 5x}":                           "/settings/memory",
		"settings: {idle-timeout: 30}":                     "/settings/idle-timeout",
		"settings: {dir: /tmp}":                            "'dir' not allowed",
		"{mode: cluster, settings: {durability: none}}":    "must be always",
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
	} {
		file := testutil.TempFile(t, values)
		if out, err := sh.command("helm", "template", "db", "chart", "-f", file).CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: %v, want %q in:\n%.500s", values, err, want, out)
		}
	}
	if out, _ := sh.command("helm", "template", strings.Repeat("a", 36), "chart").CombinedOutput(); !strings.Contains(string(out), "choose another release name") {
		t.Errorf("a name that is too long for a CronJob:\n%.500s", out)
	}
}
