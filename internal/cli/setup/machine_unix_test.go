//go:build unix

package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/ports"
	"weensydb/internal/testutil"
)

func groupOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Gid) }

// A host is a machine in a temporary directory, with a model of systemd 252 and of Debian's other programs.
type host struct {
	*machine
	t        *testing.T
	name     string
	groups   map[string]int
	units    map[string]*unit
	loaded   string // the unit files at the last daemon-reload
	starts   int    // of the server
	busyPort string

	step     func() error // is called before each program but getent, which has no other failure than a miss
	controls []string     // the starts, stops and reloads of the last installation
}

type unit struct {
	enabled, active bool
	inputs          string // what it has read when it started or reloaded
	command         string // with which it started
}

// unitInputs are the files that a service does not reread by itself.
var unitInputs = map[string][]string{
	serverUnit:   {configPath, dropInPath(serverUnit)},
	proxyUnit:    {proxyPath, haproxyPath, caPath, appCertDir + "/shop.pem"},
	archiverUnit: {archiveEnvPath, caPath, backupCertPath},
}

// foreignAddress belongs to no host.
const foreignAddress = "192.0.2.99"

// newHost returns a machine on which the package has just been installed.
func newHost(t *testing.T, name string) *host {
	h := &host{t: t, name: name, step: func() error { return nil }}
	h.groups = map[string]int{"prometheus": newGroupID(1)}
	h.machine = &machine{root: t.TempDir(), run: h.execute, isNamed: func(n string) bool { return n == name }}
	h.tryPort = func(addr string) error {
		if strings.HasPrefix(addr, foreignAddress) {
			return syscall.EADDRNOTAVAIL
		}
		if strings.HasSuffix(addr, ":"+h.busyPort) {
			return syscall.EADDRINUSE
		}
		return nil
	}
	h.write(configPath, testutil.ReadSource(t, "../../../deploy/debian/weensydb.toml"))
	h.write(archiveEnvPath, testutil.ReadSource(t, "../../../deploy/debian/archive.env"))
	must(t, os.Chmod(h.path(archiveEnvPath), 0o600))
	must(t, os.MkdirAll(h.path(unitDir), 0o755))
	must(t, os.MkdirAll(h.path("/var/lib/private/weensydb"), 0o700))
	must(t, os.Symlink("private/weensydb", h.path(stateDir)))
	h.units = map[string]*unit{serverUnit: {enabled: true, active: true, inputs: h.digest(unitInputs[serverUnit]...)}}
	h.loaded = h.unitFiles()
	return h
}

// newGroupID returns a group to which the test may give a file. Only root has a choice.
func newGroupID(n int) int {
	if os.Geteuid() == 0 {
		return 900 + n
	}
	return os.Getegid()
}

func (h *host) write(path, content string) { writeFile(h.t, h.path(path), content) }

func (h *host) text(path string) string {
	content, _, err := h.read(path)
	must(h.t, err)
	return content
}

func (h *host) digest(paths ...string) (sums string) {
	for _, path := range paths {
		sums += checksum(h.text(path))[:8]
	}
	return sums
}

func (h *host) unitFiles() string {
	return h.digest(dropInPath(serverUnit), dropInPath(archiverUnit), unitPath(proxyUnit), unitPath(backupTimer))
}

func (h *host) execute(args ...string) (string, error) {
	last := args[len(args)-1]
	id, isGroup := h.groups[last]
	if args[0] == "getent" && isGroup {
		return fmt.Sprintf("%s:x:%d:", last, id), nil
	}
	if args[0] == "getent" {
		return "", errors.New("exit status 2")
	}
	if err := h.step(); err != nil {
		if u := h.units[last]; u != nil && args[1] == "restart" { // it has stopped, and does not start
			u.active, u.inputs = false, ""
		}
		return "", err
	}
	switch {
	case args[0] == "systemctl":
		return h.systemctl(strings.Join(args[1:max(2, len(args)-1)], " "), last)
	case args[0] == "groupadd" && !isGroup:
		h.groups[last] = newGroupID(len(h.groups) + 1)
	case args[0] == "groupdel" && isGroup:
		delete(h.groups, last)
	case args[0] == "weensydb" && last == "--check" && h.text(proxyPath) != "":
	default:
		return "", fmt.Errorf("%q fails", args)
	}
	return "", nil
}

func (h *host) systemctl(verb, name string) (string, error) {
	if verb == "daemon-reload" {
		h.loaded = h.unitFiles()
		return "", nil
	}
	if h.units[name] == nil {
		h.units[name] = new(unit)
	}
	u := h.units[name]
	exists := name == serverUnit || name == archiverUnit || h.text(unitPath(name)) != ""
	switch {
	case verb == "is-active" && u.active:
		return "active", nil
	case verb == "is-active":
		return "inactive", errors.New("exit status 3")
	case !exists:
		return "", fmt.Errorf("%s: unit file %s does not exist", verb, name)
	case verb == "is-enabled" && u.enabled:
		return "enabled", nil
	case verb == "is-enabled":
		return "disabled", errors.New("exit status 1")
	case verb == "show --property=InvocationID --value" && u.active:
		return fmt.Sprintf("%032x", h.starts), nil
	case verb == "cat", verb == "show --property=InvocationID --value":
	case verb == "enable", verb == "disable":
		u.enabled = verb == "enable"
	default:
		h.control(verb, name)
	}
	return "", nil
}

func (h *host) control(verb, name string) {
	h.controls = append(h.controls, verb+" "+name)
	u := h.units[name]
	switch strings.TrimSuffix(verb, " --no-block") {
	case "disable --now":
		*u = unit{}
	case "stop":
		*u = unit{enabled: u.enabled}
	case "restart", "reload-or-restart":
		wantEqual(h.t, "the unit files that systemd has for "+name, h.loaded, h.unitFiles())
		reloads := u.active && strings.HasPrefix(verb, "reload")
		if !reloads {
			u.command = startOf(h.text(unitPath(name)))
			h.startSockets(u.command)
		}
		keepsSettings := name == serverUnit && reloads
		if u.active = true; !keepsSettings {
			u.inputs = h.digest(unitInputs[name]...)
		}
		if name == serverUnit && !keepsSettings {
			h.starts++
			h.changeGroups()
		}
	default:
		h.t.Fatalf("unknown command: systemctl %s %s", verb, name)
	}
}

// startSockets starts those that a service wants.
func (h *host) startSockets(command string) {
	for _, name := range regexp.MustCompile(`[\w.-]+\.socket`).FindAllString(command, -1) {
		h.units[name] = &unit{active: true}
	}
}

// changeGroups does what the drop-in does before the server starts.
func (h *host) changeGroups() {
	if _, line, found := strings.Cut(h.text(dropInPath(serverUnit)), "/bin/chgrp "); found {
		words := strings.Fields(line)
		for _, path := range words[1:] {
			must(h.t, os.Chown(h.path(path), -1, h.groups[words[0]]))
		}
	}
}

// state has everything but the data, which a server may be changing.
func (h *host) state() state {
	all := stateOf(h.t, h.path("/etc"))
	all["groups"] = fmt.Sprint(h.groups)
	all["loaded units"] = h.loaded
	for name, u := range h.units {
		if *u != (unit{}) {
			all[name] = fmt.Sprintf("%+v", *u)
		}
	}
	return all
}

// running names the units that are active, and requires that they are those that are enabled.
func (h *host) running() string {
	var names []string
	for _, name := range slices.Sorted(maps.Keys(h.units)) {
		if strings.HasSuffix(name, ".socket") { // the proxy starts it
			continue
		}
		wantEqual(h.t, name+" is enabled", h.units[name].enabled, h.units[name].active)
		if h.units[name].active {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// install returns the output.
func (h *host) install(b *bundle, flags consent) string {
	h.t.Helper()
	h.controls = nil
	r, err := install(h.machine, b, flags)
	must(h.t, err)
	return r.String()
}

// update installs this machine's bundle for a description.
func (h *host) update(s *site, description string) string {
	h.t.Helper()
	s.generate(description)
	return h.install(s.bundle(h.name), consent{})
}

func (h *host) wantControls(want ...string) {
	h.t.Helper()
	wantEqual(h.t, "systemctl", strings.Join(h.controls, "\n"), strings.Join(want, "\n"))
}

// refuses requires an error that changes nothing.
func (h *host) refuses(b *bundle, flags consent, parts ...string) {
	h.t.Helper()
	before := h.state()
	h.controls = nil
	_, err := install(h.machine, b, flags)
	wantError(h.t, err, append(parts, b.Machine+": ", "nothing was changed")...)
	wantState(h.t, "after a refusal", h.state(), before)
	h.wantControls()
}

// allConsent has the flags that must not override a check of the data.
var allConsent = consent{Replace: true, NewSecrets: true}

func TestRunProgram(t *testing.T) {
	testutil.NeedTools(t, "sh")
	output, err := runProgram("sh", "-c", "echo inactive; printf 'no\\nbus\\n' >&2; exit 3")
	wantEqual(t, "output", output, "inactive")
	wantError(t, err, "sh -c", ": no bus")
}

func TestThisMachine(t *testing.T) {
	name, err := os.Hostname()
	must(t, err)
	for name, want := range map[string]bool{strings.ToUpper(name): true, "127.0.0.1": true, "203.0.113.77": false} {
		wantEqual(t, name, isThisMachine(name), want)
	}
	must(t, ports.Try("127.0.0.1:0"))
	wantError(t, ports.Try(testutil.Listen(t).Addr().String()), "in use")
}
