package main

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"weensydb/internal/testutil"
)

// This file stands in for a kubelet, the workload controllers and DNS. A pod is a process in a chroot
// and a network namespace. Only its claims are writable, because all other files belong to root.

type labels map[string]string

func (l labels) selects(p *pod) bool {
	for name, value := range l {
		if p.labels[name] != value {
			return false
		}
	}
	return len(l) > 0
}

type podTemplate struct {
	Metadata struct{ Labels labels }
	Spec     map[string]json.RawMessage
}

type podSpec struct {
	InitContainers, Containers []container
	SecurityContext            struct{ RunAsUser, RunAsGroup, FSGroup uint32 }
	Volumes                    []volume
	Affinity                   struct {
		PodAntiAffinity struct {
			RequiredDuringSchedulingIgnoredDuringExecution []struct{ LabelSelector selector }
		}
	}
}

type container struct {
	Args []string
	Env  []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts                  []struct{ Name, MountPath, SubPath string }
	LivenessProbe, ReadinessProbe probe
	StartupProbe                  struct{ Exec struct{ Command []string } }
	SecurityContext               struct{ ReadOnlyRootFilesystem bool }
}

type probe struct {
	HTTPGet struct{ Scheme, Port, Path string }
}

type volume struct {
	Name                  string
	PersistentVolumeClaim struct{ ClaimName string }
	ConfigMap             struct {
		Name        string
		DefaultMode fs.FileMode
	}
	Secret struct {
		SecretName  string
		DefaultMode fs.FileMode
		Items       []struct{ Key, Path string }
	}
}

type pod struct {
	podSpec
	n                         *namespace
	name, subdomain, ip, root string
	labels                    labels
	inNetwork                 chan func()       // runs a function on a thread in the pod's network namespace
	claims, secrets           map[string]volume // by the directory at which they are mounted
	server                    *exec.Cmd
	log                       string
}

// assignedID is the user and the fsGroup of a pod that names none. As on OpenShift, its primary group is 0.
const assignedID = 1000680000

// createPod has the API server admit a pod, and gives it its volumes and a new IP address.
// claims are the names of the volumeClaimTemplates of its StatefulSet.
func (n *namespace) createPod(name, subdomain string, template podTemplate, claims ...string) *pod {
	n.Helper()
	var volumes []json.RawMessage
	json.Unmarshal(template.Spec["volumes"], &volumes)
	for _, claim := range claims {
		volumes = append(volumes, fmt.Appendf(nil, `{"name": %q, "persistentVolumeClaim": {"claimName": "%[1]s-%s"}}`, claim, name))
	}
	template.Spec["volumes"], _ = json.Marshal(volumes)
	spec, _ := json.Marshal(template.Spec)
	var admitted struct{ Spec podSpec }
	must(n.T, json.Unmarshal(n.send("POST", "pods?dryRun=All", fmt.Sprintf(`{"metadata": {"name": %q}, "spec": %s}`, name, spec)), &admitted))

	if user := &admitted.Spec.SecurityContext; user.RunAsUser == 0 {
		user.RunAsUser, user.FSGroup = assignedID, assignedID
	}
	host := 1 + n.api.addresses.Add(1)
	p := &pod{
		podSpec: admitted.Spec, n: n, name: name, subdomain: subdomain, ip: fmt.Sprint(podNetwork, host), root: n.TempDir(),
		labels: template.Metadata.Labels, inNetwork: make(chan func()), claims: map[string]volume{}, secrets: map[string]volume{},
	}
	must(n.T, os.Chmod(p.root, 0o755))
	must(n.T, os.MkdirAll(filepath.Join(p.root, "etc"), 0o755))
	must(n.T, os.Link(filepath.Join(n.image.root, "weensydb"), filepath.Join(p.root, "weensydb")))
	p.mount()

	go func() {
		runtime.LockOSThread() // never unlocked, so that no other goroutine enters the namespace
		for f := range p.inNetwork {
			f()
		}
	}()
	n.Cleanup(func() { close(p.inNetwork) })
	p.do(func() error { return syscall.Unshare(syscall.CLONE_NEWNET) })
	p.do(exec.Command("sh", "-ec", fmt.Sprintf("ip link set lo up; ip link add eth0 type veth peer name pod%d netns %d; ip addr add %s/24 dev eth0; ip link set eth0 up", host, n.api.pid, p.ip)).Run)
	n.helm.run(n.T, fmt.Sprintf("ip link set pod%d master pods up", host))
	n.pods[name] = p
	n.publishNames()
	return p
}

func (p *pod) do(f func() error) {
	p.n.Helper()
	done := make(chan error)
	p.inNetwork <- func() { done <- f() }
	must(p.n.T, <-done)
}

// mount moves the volumes of the claims into the pod, and writes the secrets.
func (p *pod) mount() {
	for _, c := range slices.Concat(p.InitContainers, p.Containers) {
		if !c.SecurityContext.ReadOnlyRootFilesystem {
			p.n.Errorf("%s has a writable root", p.name)
		}
		for _, m := range c.VolumeMounts {
			v, dir := p.Volumes[slices.IndexFunc(p.Volumes, func(v volume) bool { return v.Name == m.Name })], filepath.Join(p.root, m.MountPath)
			switch {
			case m.SubPath != "":
				p.n.Fatalf("%s mounts %s with subPath, which gets no updates", p.name, m.Name)
			case v.Secret.SecretName != "", v.ConfigMap.Name != "":
				p.secrets[dir] = v
			case v.PersistentVolumeClaim.ClaimName == "": // emptyDir
				p.n.helm.run(p.n.T, `mkdir -p -m 777 "$1"`, dir)
			default:
				p.claims[dir] = v
			}
		}
	}
	for dir, v := range p.claims {
		stored := filepath.Join(p.n.disk, v.PersistentVolumeClaim.ClaimName)
		must(p.n.T, os.MkdirAll(filepath.Join(stored, "lost+found"), 0o700))
		p.n.helm.run(p.n.T, `chgrp -R "$1" "$2"; chmod -R g+rwX "$2"`, fmt.Sprint(p.SecurityContext.FSGroup), stored)
		must(p.n.T, os.Chmod(stored, 0o775|fs.ModeSetgid))
		must(p.n.T, os.Rename(stored, dir))
	}
	p.updateSecrets()
}

type configMap struct {
	Metadata struct{ Labels labels }
	Data     map[string]string
}

// filesOf returns the contents of the volume of a Secret or a ConfigMap.
func (n *namespace) filesOf(v volume) (map[string]string, fs.FileMode) {
	if v.ConfigMap.Name != "" {
		return get[configMap](n, "configmaps/"+v.ConfigMap.Name).Data, v.ConfigMap.DefaultMode
	}
	files, data := map[string]string{}, n.secret(v.Secret.SecretName)
	for _, item := range v.Secret.Items {
		if data[item.Key] == nil {
			n.Fatalf("the Secret %s has no key %s", v.Secret.SecretName, item.Key)
		}
		files[item.Path] = string(data[item.Key])
	}
	return files, v.Secret.DefaultMode
}

// updateSecrets writes the current Secrets and ConfigMaps as a kubelet does: into a new directory, to which it then
// switches the link ..data.
func (p *pod) updateSecrets() {
	t := p.n.T
	for dir, v := range p.secrets {
		must(t, os.MkdirAll(dir, 0o755))
		version, err := os.MkdirTemp(dir, "..")
		must(t, err)
		must(t, os.Chmod(version, 0o755))
		files, mode := p.n.filesOf(v)
		for name, content := range files {
			must(t, os.WriteFile(filepath.Join(version, name), []byte(content), mode))
			must(t, os.Chown(filepath.Join(version, name), 0, int(p.SecurityContext.FSGroup)))
			os.Symlink("..data/"+name, filepath.Join(dir, name)) // unless it exists
		}
		must(t, os.Symlink(filepath.Base(version), filepath.Join(dir, "..data_tmp")))
		must(t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
	}
}

// publishNames writes the DNS records of the Services to the hosts file of each pod. The name of an
// ordinary Service leads directly to its pods.
func (n *namespace) publishNames() {
	type service struct {
		Metadata struct{ Name string }
		Spec     struct {
			ClusterIP                string
			PublishNotReadyAddresses bool
			Selector                 labels
			Ports                    []struct {
				Port       int
				TargetPort string
			}
		}
	}
	var hosts []byte
	for _, s := range get[struct{ Items []service }](n, "services").Items {
		for _, p := range n.pods {
			if !s.Spec.Selector.selects(p) {
				continue
			}
			for _, port := range s.Spec.Ports {
				if p.port(port.TargetPort) != port.Port {
					n.Errorf("port %d of %s does not lead to the same port of %s", port.Port, s.Metadata.Name, p.name)
				}
			}
			if s.Spec.ClusterIP != "None" {
				hosts = fmt.Appendf(hosts, "%s %s.%s.svc\n", p.ip, s.Metadata.Name, n.name)
			} else if s.Spec.PublishNotReadyAddresses && s.Metadata.Name == p.subdomain {
				name := fmt.Sprintf("%s.%s.%s.svc", p.name, p.subdomain, n.name)
				hosts = fmt.Appendf(hosts, "%s %s.%s %[2]s\n", p.ip, name, n.domain)
			}
		}
	}
	for _, p := range n.pods {
		must(n.T, os.WriteFile(filepath.Join(p.root, "hosts"), hosts, 0o644))
		must(n.T, os.Rename(filepath.Join(p.root, "hosts"), filepath.Join(p.root, "etc/hosts")))
	}
}

func (p *pod) port(name string) int {
	for _, port := range p.Containers[0].Ports {
		if port.Name == name {
			return port.ContainerPort
		}
	}
	return 0
}

func (p *pod) command(c container, args []string) *exec.Cmd {
	env, args := slices.Clone(p.n.image.env), slices.Clone(args)
	for _, e := range c.Env {
		if e.ValueFrom.FieldRef.FieldPath == "metadata.name" {
			e.Value = p.name
		}
		env = append(env, e.Name+"="+e.Value)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "$("+e.Name+")", e.Value)
		}
	}
	cmd, user := exec.Command(p.n.image.entrypoint[0], args...), p.SecurityContext
	cmd.Env, cmd.Dir = env, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: p.root, Credential: &syscall.Credential{Uid: user.RunAsUser, Gid: user.RunAsGroup, Groups: []uint32{user.FSGroup}}}
	return cmd
}

// exec runs the image's program in a container, as kubectl exec does, and returns its output.
func (p *pod) exec(c container, args ...string) (output string) {
	p.n.Helper()
	p.do(func() error {
		out, err := p.command(c, args).CombinedOutput()
		if output = string(out); err != nil {
			return fmt.Errorf("%s: %q: %w\n%s", p.name, args, err, out)
		}
		return nil
	})
	return output
}

// runJob runs the containers of a job to their end.
func (n *namespace) runJob(template podTemplate) {
	n.Helper()
	p := n.createPod("job", "", template)
	for _, c := range slices.Concat(p.InitContainers, p.Containers) {
		p.exec(c, c.Args...)
	}
	p.delete()
}

type statefulSet struct {
	Spec struct {
		Replicas                         int
		ServiceName, PodManagementPolicy string
		Template                         podTemplate
		VolumeClaimTemplates             []struct{ Metadata struct{ Name string } }
	}
}

func (n *namespace) startServers() []*pod { return n.startSet("db-weensydb") }

// startSet starts the missing pods of a StatefulSet, and returns all of its pods once they are ready.
func (n *namespace) startSet(setName string) []*pod {
	n.Helper()
	pods := n.launchSet(setName)
	n.runCreateJobs()
	for _, p := range pods {
		testutil.Retry(n.T, p.ready)
	}
	return pods
}

// createJobs returns the jobs that create a cluster and have not succeeded, by name.
func (n *namespace) createJobs() map[string]podTemplate {
	type item struct {
		job
		Metadata struct{ Name string }
		Status   struct{ Succeeded int }
	}
	pending := map[string]podTemplate{}
	for _, j := range get[struct{ Items []item }](n, "jobs").Items {
		if j.Spec.Template.Metadata.Labels["app.kubernetes.io/component"] == "create" && j.Status.Succeeded == 0 {
			pending[j.Metadata.Name] = j.Spec.Template
		}
	}
	return pending
}

func (n *namespace) runCreateJobs() {
	n.Helper()
	for name, template := range n.createJobs() {
		n.runJob(template)
		n.send("PATCH", "jobs/"+name+"/status", `{"status": {"succeeded": 1}}`)
	}
}

// launchSet is startSet without the jobs and the wait for readiness.
func (n *namespace) launchSet(setName string) (pods []*pod) {
	n.Helper()
	for i := range get[statefulSet](n, "statefulsets/"+setName).Spec.Replicas {
		name := fmt.Sprint(setName, "-", i)
		if n.pods[name] == nil {
			set := get[statefulSet](n, "statefulsets/"+setName).Spec
			if set.PodManagementPolicy != "Parallel" {
				n.Fatal("the second pod would wait for the first to be ready")
			}
			var claims []string
			for _, claim := range set.VolumeClaimTemplates {
				claims = append(claims, claim.Metadata.Name)
			}
			n.createPod(name, set.ServiceName, set.Template, claims...)
		}
		pods = append(pods, n.pods[name])
	}
	for _, p := range pods {
		if p.server == nil {
			p.server = p.command(p.Containers[0], p.Containers[0].Args)
			p.do(func() (err error) { p.log, err = startLogged(n.T, p.name, p.server); return err })
			testutil.Retry(n.T, p.live) // in a cluster, before there is a quorum
		}
	}
	return pods
}

func (p *pod) live() error  { return p.probe(p.Containers[0].LivenessProbe) }
func (p *pod) ready() error { return p.probe(p.Containers[0].ReadinessProbe) }

// probe does not verify the certificate, and neither does a kubelet.
func (p *pod) probe(pr probe) error {
	request, err := http.NewRequest("GET", fmt.Sprintf("%s://%s:%d%s", pr.HTTPGet.Scheme, p.ip, p.port(pr.HTTPGet.Port), pr.HTTPGet.Path), nil)
	if err == nil {
		_, err = fetch(httpClient(&tls.Config{InsecureSkipVerify: true}), request)
	}
	return err
}

func httpClient(config *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: testutil.Timeout}
}

// delete stops the server, if there is one, and releases the claims.
func (p *pod) delete() {
	p.n.Helper()
	if p.server != nil {
		must(p.n.T, p.server.Process.Signal(syscall.SIGTERM))
		must(p.n.T, p.server.Wait())
	}
	for dir, v := range p.claims {
		must(p.n.T, os.Rename(dir, filepath.Join(p.n.disk, v.PersistentVolumeClaim.ClaimName)))
	}
	delete(p.n.pods, p.name)
}

// killAll deletes all pods. Asked to stop, the last leader would wait in vain for a successor.
func (n *namespace) killAll() {
	for _, p := range n.pods {
		p.server.Process.Kill()
		p.server.Wait()
		p.server = nil
		p.delete()
	}
}

func (p *pod) logged(text string) bool {
	log, err := os.ReadFile(p.log)
	must(p.n.T, err)
	return strings.Contains(string(log), text)
}
