package setup

import (
	"errors"
	"slices"
	"strings"
)

// A service is a unit that a bundle starts, other than the server.
type service struct {
	unit   string
	marker string   // a bundle with this file needs the unit
	inputs []string // the files and directories after whose change it must reload
}

var bundleServices = []service{
	{proxyUnit, unitPath(proxyUnit), []string{proxyPath, haproxyPath, caPath, appCertDir}},
	{archiverUnit, archiveEnvPath, []string{archiveEnvPath, caPath, backupCertPath, dropInPath(archiverUnit)}},
	{backupTimer, unitPath(backupTimer), nil},
	{verifyTimer, unitPath(verifyTimer), nil},
}

// services changes the units of an installation, and remembers their earlier states.
type services struct {
	*installation
	touched       []unitState
	loadedUnits   bool // systemd has read the new unit files
	retiresServer bool
}

type unitState struct {
	unit            string
	enabled, active bool
	disturbed       bool // it was started, stopped or reloaded
	needed          bool // the next bundle has it
}

func (in *installation) newServices() *services {
	return &services{installation: in, retiresServer: in.retiresServer()}
}

func (s *services) systemctl(args ...string) error {
	_, err := s.run(append([]string{"systemctl"}, args...)...)
	return err
}

// touch records and returns the state of a unit. A node that waits for its cluster counts as active.
func (s *services) touch(unit string) (*unitState, error) {
	enabled, _ := s.run("systemctl", "is-enabled", unit) // both fail for any other state
	active, err := s.run("systemctl", "is-active", unit)
	if active == "" && err != nil { // even a unit that does not exist has a state
		return nil, err
	}
	isActive := slices.Contains([]string{"active", "activating", "reloading"}, active)
	s.touched = append(s.touched, unitState{unit: unit, enabled: enabled == "enabled", active: isActive})
	return &s.touched[len(s.touched)-1], nil
}

// control starts, stops or reloads a unit.
func (s *services) control(u *unitState, args ...string) error {
	u.disturbed = true
	return s.systemctl(append(args, u.unit)...)
}

// stopObsolete runs while the old unit files still exist.
func (s *services) stopObsolete() error {
	var units []string
	if s.retiresServer {
		units = append(units, serverUnit)
	}
	for _, service := range bundleServices {
		if s.previous.has(service.marker) && !s.next.has(service.marker) {
			units = append(units, service.unit)
		}
	}
	for _, unit := range append(units, socketsOnlyIn(s.previous, s.next)...) {
		u, err := s.touch(unit)
		if err == nil && (u.enabled || u.active) {
			err = s.control(u, "disable", "--now")
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// update runs once the new files are in place. The server comes last, because an empty node may join its
// cluster at once, which cannot be undone.
func (s *services) update() error {
	if err := s.validateProxy(); err != nil {
		return err
	}
	s.record(s.withdraw) // it runs while the new unit files still exist
	s.loadedUnits = true
	if err := s.systemctl("daemon-reload"); err != nil {
		return err
	}
	for _, unit := range socketsOnlyIn(s.next, s.previous) {
		u, err := s.touch(unit)
		if err != nil {
			return err
		}
		u.needed, u.disturbed = true, !u.active // the proxy's restart starts it
	}
	for _, service := range bundleServices {
		if !s.next.has(service.marker) {
			continue
		}
		if err := s.updateService(service); err != nil {
			return err
		}
	}
	if s.wanted == nil {
		return nil
	}
	return s.updateServer()
}

func (s *services) enable(unit string) (*unitState, error) {
	u, err := s.touch(unit)
	if err != nil {
		return nil, err
	}
	u.needed = true
	if u.enabled {
		return u, nil
	}
	return u, s.systemctl("enable", unit)
}

func (s *services) updateService(service service) error {
	u, err := s.enable(service.unit)
	if err != nil {
		return err
	}
	if !u.active && s.previous.has(service.marker) {
		s.tell("started %s, which was not running; if it has failed, see 'journalctl -u %[1]s'", service.unit)
	}
	isStale := slices.ContainsFunc(s.changed, func(path string) bool {
		return slices.ContainsFunc(service.inputs, func(input string) bool { return strings.HasPrefix(path, input) })
	})
	switch {
	case u.active && service.unit == proxyUnit && s.restartsProxy:
		s.tell("restarted %s", service.unit)
		return s.control(u, "restart")
	case u.active && !isStale:
		return nil
	case service.unit == archiverUnit: // it starts after this machine's node, which may wait for its cluster
		return s.control(u, "restart", "--no-block")
	}
	return s.control(u, "reload-or-restart")
}

// updateServer leaves a server with data to the operator: a loop over the machines could break a quorum.
func (s *services) updateServer() error {
	u, err := s.enable(serverUnit)
	if err != nil {
		return err
	}
	if s.after.kind == member && s.current.eviction() != s.wanted.eviction() {
		s.tell("the cluster stores its eviction policy, so run 'weensydb cluster evict %s' once", s.wanted.eviction())
	}
	isStale := slices.Contains(s.changed, configPath) || slices.Contains(s.changed, dropInPath(serverUnit))
	isNew := s.previous == nil || s.before.path != s.after.path
	switch inUse := s.after.hasData() || !isNew && s.after.kind == emptyServer && u.active; {
	case s.wanted.text("cluster") == "" && s.after.kind == noData:
		return s.startWithoutData(u, isStale)
	case inUse && !u.active:
		s.tell("the server is stopped; start it with 'systemctl start weensydb'")
	case inUse && len(s.pending) > 0:
		s.tell("restart needed for %s; see \"Restart the nodes\" in docs/maintenance.md",
			strings.Join(s.pending, ", "))
	case inUse, u.active && !isStale:
	case s.wanted.text("cluster") == "":
		s.tell("started the server")
		return s.control(u, "restart")
	default:
		s.tell("started the empty node")
		return s.control(u, "restart", "--no-block") // it is not ready until it is a member
	}
	return nil
}

// startWithoutData starts a single server, which its unit holds back unless the operator asks for a new database.
func (s *services) startWithoutData(u *unitState, isStale bool) error {
	if !s.NewDatabase {
		s.tell("the server has no data, and waits; restore a backup, or for a new database repeat this command with " +
			"--new-database")
		if u.active && !isStale {
			return nil
		}
		return s.control(u, "restart", "--no-block")
	}
	permit := change{path: s.path(permitPath), content: header, mode: forAll.mode(), group: anyGroup, dirMode: 0o755}
	if err := s.apply([]change{permit}); err != nil {
		return err
	}
	s.tell("started the server with a new database")
	if err := s.control(u, "restart"); err != nil {
		return err
	}
	return s.apply([]change{removal(permit.path)})
}

// withdraw stops and disables the units that a failed installation has started or enabled.
func (s *services) withdraw() error {
	var failures []error
	for _, u := range slices.Backward(s.touched) {
		if u.needed && u.disturbed && !u.active {
			failures = append(failures, s.systemctl("stop", u.unit))
		}
		if u.needed && !u.enabled {
			failures = append(failures, s.systemctl("disable", u.unit))
		}
	}
	return errors.Join(failures...)
}

// restore returns the units that a failed installation has stopped or reloaded to their old files.
func (s *services) restore() error {
	var failures []error
	if s.loadedUnits {
		failures = append(failures, s.systemctl("daemon-reload"))
	}
	for _, u := range s.touched {
		if u.disturbed && u.enabled {
			failures = append(failures, s.systemctl("enable", u.unit))
		}
		// A reload would keep the server's new settings, or the proxy's new program or address.
		needsRestart := u.unit == serverUnit || u.unit == proxyUnit && s.restartsProxy
		if u.disturbed && u.active && needsRestart {
			failures = append(failures, s.systemctl("restart", "--no-block", u.unit))
		} else if u.disturbed && u.active {
			failures = append(failures, s.systemctl("reload-or-restart", "--no-block", u.unit))
		}
	}
	return errors.Join(failures...)
}
