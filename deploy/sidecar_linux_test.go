package main

import (
	"encoding/json"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"weensydb/internal/testutil"
)

// applicationPod returns the manual's sidecar in a pod that meets the namespace's Pod Security level.
func (n *namespace) applicationPod() (template podTemplate) {
	example := regexp.MustCompile("(?s)```yaml\n(" + inPodSpec + ".*?)```").FindStringSubmatch(manualPage(n.T))[1]
	const restricted = "securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, " +
		"readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}"
	example = strings.NewReplacer("NAMESPACE", n.name, "    args:", "    "+restricted+"\n    args:").Replace(example)
	example += "containers: [{name: app, image: app, " + restricted + "}]\n"
	var spec map[string]any
	must(n.T, yaml.Unmarshal([]byte(example), &spec))
	encoded, err := json.Marshal(spec)
	must(n.T, err)
	must(n.T, json.Unmarshal(encoded, &template.Spec))
	return template
}

// startSidecar returns a function that runs a client command in an application's pod, without TLS or a login.
func (n *namespace) startSidecar() (expect func(args, want string)) {
	p := n.createPod("application", "", n.applicationPod())
	sidecar := p.InitContainers[0]
	p.server = p.command(sidecar, sidecar.Args)
	p.do(func() (err error) { p.log, err = startLogged(n.T, p.name, p.server); return err })
	client := func(args string) (output string, err error) {
		p.do(func() error {
			var out []byte
			out, err = p.command(p.Containers[0], strings.Fields(args+" --server 127.0.0.1:11211")).CombinedOutput()
			output = string(out)
			return nil
		})
		return output, err
	}
	testutil.Retry(n.T, func() (err error) {
		words := sidecar.StartupProbe.Exec.Command
		probe := p.command(sidecar, words[1:])
		probe.Path = words[0]
		p.do(func() error { err = probe.Run(); return nil })
		return err
	})
	return func(args, want string) {
		n.Helper()
		if output, err := client(args); !strings.Contains(output, want) {
			n.Fatalf("%s through the sidecar: %v, want %q in:\n%s", args, err, want, output)
		}
	}
}
