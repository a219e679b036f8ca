package main

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
)

// The test has a network namespace of its own, so it can use fixed addresses.
const (
	apiURL     = "https://127.0.0.1:6443"
	podNetwork = "192.0.2." // .1 is the bridge
)

// An apiServer is a real kube-apiserver with its etcd and the StatefulSet controller. No kubelet runs.
type apiServer struct {
	client            *http.Client
	token, kubeconfig string
	pid               int          // of a process in the test's network namespace
	addresses         atomic.Int32 // that were given to pods
}

// startLogged starts cmd, which is killed when the test ends, and returns the file with its output.
// A failed test shows the end of that.
func startLogged(t *testing.T, name string, cmd *exec.Cmd) (string, error) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		return "", err
	}
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return "", err
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait()
		if text, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("%s:\n%s", name, text[max(0, len(text)-3000):])
		}
	})
	return log.Name(), nil
}

func startAPIServer(t *testing.T) *apiServer {
	sh, ca := newShell(t).with("GOGC=400"), certs.NewCA(t)
	// Without an address of its own, a bridge takes that of a port, and replies are lost when a pod comes or goes.
	sh.run(t, "ip link add pods up address 02:00:00:00:00:01 type bridge")
	sh.run(t, "ip link set lo up; ip addr add $1/24 dev pods", podNetwork+"1")
	pair := ca.Issue("kube-apiserver")
	a := &apiServer{
		client: &http.Client{Transport: &http.Transport{TLSClientConfig: ca.Client()}, Timeout: testutil.Timeout},
		token:  rand.Text(), kubeconfig: filepath.Join(sh.dir, "kubeconfig"),
	}
	tokens := fmt.Sprintf("%s,test,test,system:masters\ncontroller-%[1]s,controller,controller\ninstaller-%[1]s,installer,installer\n", a.token)
	must(t, os.WriteFile(filepath.Join(sh.dir, "tokens"), []byte(tokens), 0o600))
	const kubeconfig = `
clusters: [{name: test, cluster: {server: %q, certificate-authority: %q}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test`
	must(t, os.WriteFile(a.kubeconfig, fmt.Appendf(nil, kubeconfig, apiURL, ca.CertFile, a.token), 0o600))
	must(t, os.WriteFile(a.kubeconfig+"-controller", fmt.Appendf(nil, kubeconfig, apiURL, ca.CertFile, "controller-"+a.token), 0o600))

	etcd := sh.command("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379")
	_, err := startLogged(t, "etcd", etcd)
	must(t, err)
	a.pid = etcd.Process.Pid
	_, err = startLogged(t, "kube-apiserver", sh.command("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
		"--enable-priority-and-fairness=false", "--bind-address=127.0.0.1", "--advertise-address="+podNetwork+"1", "--service-cluster-ip-range=198.51.100.0/24",
		"--tls-cert-file="+pair.CertFile, "--tls-private-key-file="+pair.KeyFile, "--token-auth-file=tokens", "--authorization-mode=RBAC",
		"--service-account-issuer=test", "--service-account-key-file="+pair.CertFile, "--service-account-signing-key-file="+pair.KeyFile,
		"--disable-admission-plugins=ServiceAccount,StorageObjectInUseProtection")) // they need controllers
	must(t, err)
	for deadline := time.Now().Add(5 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if _, err := a.call("GET", "/readyz", ""); err == nil {
			break
		} else if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}

	// The controller sees all namespaces, but acts only in those that grant it a role.
	a.addRole(t, "observer", `{"apiGroups": ["*"], "resources": ["*"], "verbs": ["get", "list", "watch"]}`)
	a.addRole(t, "no-pods", `{"apiGroups": ["apps", "policy", "batch", "networking.k8s.io"], "resources": ["*"], "verbs": ["*"]},
		{"apiGroups": [""], "resources": ["secrets", "services"], "verbs": ["*"]}`)
	_, err = a.call("POST", rbac+"/clusterrolebindings", roleBinding("controller", "observer"))
	must(t, err)
	_, err = startLogged(t, "kube-controller-manager", sh.command("kube-controller-manager", "--kubeconfig="+a.kubeconfig+"-controller",
		"--controllers=statefulset", "--secure-port=0", "--leader-elect=false", "--kube-api-qps=1000", "--kube-api-burst=1000"))
	must(t, err)

	// Stand-ins for the definitions of the Prometheus Operator, which accept any fields.
	for _, kind := range []string{"PodMonitor", "PrometheusRule"} {
		plural := strings.ToLower(kind) + "s"
		_, err := a.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", fmt.Sprintf(`{
			"metadata": {"name": "%[1]s.monitoring.coreos.com"},
			"spec": {"group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"plural": %[1]q, "kind": %[2]q},
				"versions": [{"name": "v1", "served": true, "storage": true,
					"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`, plural, kind))
		must(t, err)
		testutil.Retry(t, func() error { _, err := a.call("GET", "/apis/monitoring.coreos.com/v1/"+plural, ""); return err })
	}
	return a
}

const rbac = "/apis/rbac.authorization.k8s.io/v1"

func (a *apiServer) addRole(t *testing.T, name, rules string) {
	_, err := a.call("POST", rbac+"/clusterroles", fmt.Sprintf(`{"metadata": {"name": %q}, "rules": [%s]}`, name, rules))
	must(t, err)
}

func roleBinding(user, role string) string {
	return fmt.Sprintf(`{"metadata": {"name": %q}, "subjects": [{"kind": "User", "name": %[1]q}], "roleRef": {"kind": "ClusterRole", "name": %q}}`, user, role)
}

func (n *namespace) grant(user, role string) {
	_, err := n.api.call("POST", rbac+"/namespaces/"+n.name+"/rolebindings", roleBinding(user, role))
	must(n.T, err)
}

func (a *apiServer) call(method, path, body string) ([]byte, error) {
	request, err := http.NewRequest(method, apiURL+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+a.token)
	if request.Header.Set("Content-Type", "application/json"); method == "PATCH" {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	return fetch(a.client, request)
}

// fetch returns the body of a successful response.
func fetch(client *http.Client, request *http.Request) ([]byte, error) {
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		return nil, fmt.Errorf("%s %s: %s: %s", request.Method, request.URL, response.Status, bytes.TrimSpace(body))
	}
	return body, err
}

// A namespace enforces the restricted Pod Security level, and holds one release, named db.
type namespace struct {
	*testing.T
	api   *apiServer
	image *image
	name  string
	helm  shell
	disk  string          // holds the volumes of the claims that no pod has mounted
	pods  map[string]*pod // that exist

	chart  string // the directory that helm installs
	domain string // of the Kubernetes cluster
}

func newNamespace(t *testing.T, a *apiServer, im *image, name string) *namespace {
	_, err := a.call("POST", "/api/v1/namespaces", fmt.Sprintf(`{"metadata": {"name": %q, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}}`, name))
	must(t, err)
	return &namespace{t, a, im, name, helmShell(t, a.kubeconfig), t.TempDir(), map[string]*pod{}, "chart", "cluster.local"}
}

// call sends a request for a resource such as secrets/NAME.
func (n *namespace) call(method, resource, body string) ([]byte, error) {
	kind, _, _ := strings.Cut(resource, "/")
	prefix := "/api/v1"
	if group := map[string]string{
		"statefulsets": "apps", "deployments": "apps", "jobs": "batch", "cronjobs": "batch", "poddisruptionbudgets": "policy", "networkpolicies": "networking.k8s.io",
		"podmonitors": "monitoring.coreos.com", "prometheusrules": "monitoring.coreos.com",
	}[kind]; group != "" {
		prefix = "/apis/" + group + "/v1"
	}
	return n.api.call(method, prefix+"/namespaces/"+n.name+"/"+resource, body)
}

func (n *namespace) send(method, resource, body string) []byte {
	n.Helper()
	reply, err := n.call(method, resource, body)
	must(n.T, err)
	return reply
}

// get returns the fields of a resource that T has.
func get[T any](n *namespace, resource string) (object T) {
	n.Helper()
	must(n.T, json.Unmarshal(n.send("GET", resource, ""), &object))
	return object
}

func (n *namespace) secret(name string) map[string][]byte {
	n.Helper()
	return get[struct{ Data map[string][]byte }](n, "secrets/"+name).Data
}

// try runs helm install or helm upgrade with values in the syntax of --set.
func (n *namespace) try(verb, values string, flags ...string) (string, error) {
	// The API server validates the objects anyway, and Helm would download the whole schema each time.
	args := append([]string{verb, "db", n.chart, "--namespace", n.name, "--set", values, "--disable-openapi-validation"}, flags...)
	out, err := n.helm.command("helm", args...).CombinedOutput()
	return string(out), err
}

// apply is try for values that must be accepted without a warning. It returns the notes.
func (n *namespace) apply(verb, values string, flags ...string) string {
	n.Helper()
	out, err := n.try(verb, values, flags...)
	if err != nil || !strings.HasPrefix(out, "NAME: db") && !strings.HasPrefix(out, `Release "db" has been upgraded`) {
		n.Fatalf("helm %s %s: %v\n%s", verb, values, err, out)
	}
	return out
}

func (n *namespace) expectRefusal(verb, values, want string) {
	n.Helper()
	if out, err := n.try(verb, values); err == nil || !strings.Contains(out, want) {
		n.Fatalf("helm %s %s: %v, want %q in:\n%s", verb, values, err, want, out)
	}
}
