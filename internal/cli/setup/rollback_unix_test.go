//go:build unix

package setup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// A transition is an installation, with a way to make the machine that it starts from.
type transition struct {
	name    string
	prepare func(t *testing.T) *host
	next    *bundle
	flags   consent
}

func transitions(t *testing.T) []transition {
	s := generated(t, allRoles)
	first := s.bundle("db1")
	s.generate(replaced(t, allRoles, "3G", "6G") + "blog = {machines = ['db1'], port = 2000}")
	s.renew()
	renewed := s.bundle("db1")
	s.generate(allRoles)
	withdrawn := s.bundle("db1")
	s.generate(onlyApplication)
	reduced := s.bundle("db1")
	old := generated(t, adopted)

	fresh := func(t *testing.T) *host { return newHost(t, "db1") }
	empty := func(t *testing.T) *host {
		h := fresh(t)
		h.install(first, consent{})
		return h
	}
	member := func(t *testing.T) *host {
		h := empty(t)
		h.join(0)
		return h
	}
	awaitingRestart := func(t *testing.T) *host {
		h := member(t)
		h.install(renewed, consent{})
		return h
	}
	timerOff := func(t *testing.T) *host {
		h := empty(t)
		*h.units[verifyTimer] = unit{}
		h.units[backupTimer].enabled = false
		return h
	}
	byHand := func(t *testing.T) *host {
		h := newMemberByHand(t, old)
		must(t, os.Rename(h.path(quotasPath), h.path("/etc/quotas")))
		must(t, os.Symlink("../quotas", h.path(quotasPath)))
		return h
	}
	release := releasedSite(t)
	withHAProxy := release.bundle("app")
	release.generate(release.read(descriptionName))
	ofRelease := func(t *testing.T) *host { return newReleasedHost(t, withHAProxy) }
	return []transition{
		{"replacement of HAProxy", ofRelease, release.bundle("app"), consent{}},
		{"all roles", fresh, first, consent{}},
		{"single server", fresh, generated(t, single).bundle("db1"), consent{}},
		{"application", fresh, reduced, consent{}},
		{"renewal of a member", member, renewed, consent{}},
		{"withdrawn setting", awaitingRestart, withdrawn, consent{}},
		{"removed roles", timerOff, reduced, consent{}},
		{"adoption", byHand, old.bundle("db1.example.com"), consent{Replace: true, RemoveUsers: []string{"reports"}}},
	}
}

// attempt calls step before each program and each fsync of the installation.
func (tr transition) attempt(h *host, step func() error) (err error) {
	defer func(usual func() error) { h.step = usual }(h.step)
	h.step, h.controls = step, nil
	interceptSyncs(step, func() { _, err = install(h.machine, tr.next, tr.flags) })
	return err
}

// complete returns the state after an undisturbed installation, and the number of its steps.
func (tr transition) complete(t *testing.T) (after state, steps int) {
	h := tr.prepare(t)
	must(t, tr.attempt(h, func() error {
		steps++
		return nil
	}))
	return h.state(), steps
}

func (h *host) wantMemberUndisturbed() {
	h.t.Helper()
	if strings.Contains(strings.Join(h.controls, " "), serverUnit) && h.examine(nodeDir).kind == member {
		h.t.Errorf("the member was disturbed: %q", h.controls)
	}
}

func TestFailedInstallationChangesNothing(t *testing.T) {
	for _, tr := range transitions(t) {
		t.Run(tr.name, func(t *testing.T) {
			if tr.name != "renewal of a member" && tr.name != "adoption" {
				testutil.SoakOnly(t)
			}
			_, steps := tr.complete(t)
			h := tr.prepare(t)
			before, failures := h.state(), 0
			for step := 1; step <= steps; step++ {
				err := tr.attempt(h, failingAt(step))
				h.wantMemberUndisturbed()
				if err == nil { // is-enabled also fails for a unit that does not exist
					h = tr.prepare(t)
					continue
				}
				failures++
				wantError(t, err, errInjected.Error(), "nothing was changed")
				wantState(t, fmt.Sprintf("step %d (%v)", step, err), h.state(), before)
			}
			if failures < steps-len(bundleServices)-2 { // the server and a socket have no entry there
				t.Errorf("only %d of %d failures were reported", failures, steps)
			}
		})
	}
}

func TestFailedRollbackIsReported(t *testing.T) {
	h, b := newHost(t, "db1"), generated(t, single).bundle("db1")
	err := transition{next: b}.attempt(h, func() error {
		if h.units[serverUnit].inputs != h.digest(unitInputs[serverUnit]...) {
			return errInjected
		}
		return nil
	})
	wantError(t, err, "db1: cannot undo a change")
	if strings.Contains(err.Error(), "nothing was changed") {
		t.Error(err)
	}
}

// kill ends an installation at a step, without a rollback.
func (tr transition) kill(t *testing.T, h *host, step int) {
	defer func() {
		if cause := recover(); cause != errInjected {
			t.Fatalf("step %d: the run ended with %v", step, cause)
		}
	}()
	fails := failingAt(step)
	tr.attempt(h, func() error {
		if err := fails(); err != nil {
			panic(err)
		}
		return nil
	})
}

func TestKilledInstallationCanBeRepeated(t *testing.T) {
	stride := testutil.Pick(9, 1)
	for _, tr := range transitions(t) {
		t.Run(tr.name, func(t *testing.T) {
			after, steps := tr.complete(t)
			needsRestart := strings.Contains(tr.prepare(t).install(tr.next, tr.flags), "restart needed")
			for step := 1; step < steps; step += stride { // the last step follows the last change
				h := tr.prepare(t)
				tr.kill(t, h, step)
				output := h.install(tr.next, tr.flags)
				h.wantMemberUndisturbed()
				what := fmt.Sprint("step ", step)
				wantState(t, what, h.state(), after)
				wantEqual(t, what+": a restart is needed", strings.Contains(output, "restart needed"), needsRestart)
			}
		})
	}
}
