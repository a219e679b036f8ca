//go:build unix

package setup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

func TestOlderCopyIsRefused(t *testing.T) {
	readOnly := replaced(t, oneShard+shop, "}", ", rights = 'read'}")
	h, s := newMember(t, oneShard+shop+blog)
	old := s.copy()
	h.update(s, readOnly)
	current := s.copy()

	old.generate(oneShard + shop + blog)
	h.refuses(old.bundle("db1"), allConsent, "older copy of the description", "--accept-older",
		"added user blog: read,write on all keys", "widened the rights of shop from read on")
	for i := range 3 { // it now has more revisions than the machine
		old.generate(oneShard + shop + fmt.Sprint("[settings]\nthreads = ", i+1))
		h.refuses(old.bundle("db1"), allConsent, "older copy of the description")
	}

	s.renew() // that does not outdate a copy
	h.install(s.bundle("db1"), consent{})
	wantIn(t, h.update(current, readOnly), "installed")
	wantIn(t, h.install(old.bundle("db1"), consent{AcceptOlder: true}), "db1: widened the rights of shop")
	wantIn(t, h.update(old, oneShard), "removed users: shop")
}

func TestOlderCopyWithTheSameFilesIsAccepted(t *testing.T) {
	h, s := newMember(t, oneShard)
	old := s.copy()
	h.update(s, oneShard+shop)
	h.update(s, oneShard)
	wantEqual(t, "output", h.update(old, oneShard), "db1: up to date")
}

func TestUserByHandBlocksNoRenewal(t *testing.T) {
	h, s := newMember(t, oneShard+shop)
	edited := h.text(usersPath) + "guest sha256:" + checksum("password") + " read *\n"
	h.write(usersPath, edited)
	s.renew()
	wantIn(t, h.install(s.bundle("db1"), consent{}), "db1: installed", "kept "+usersPath)
	wantEqual(t, "certificate", h.text(serverCertPath), s.bundle("db1").text(serverCertPath))
	wantIn(t, h.install(s.bundle("db1"), consent{}), "db1: up to date", "kept "+usersPath)
	wantEqual(t, "users", h.text(usersPath), edited)
	h.wantMode(usersPath, 0o640, "weensydb-services")

	s.generate(oneShard) // the removal of a user must not be skipped
	h.refuses(s.bundle("db1"), consent{}, "--replace", "--remove-users shop,guest")
}

func (s *site) tryStep(step string) (*report, error) {
	s.now = s.now.Add(time.Minute)
	return generate(s.dir, s.now, generateOptions{Rotate: step})
}

func (s *site) rotate(step string) string {
	s.t.Helper()
	r, err := s.tryStep(step)
	must(s.t, err)
	return r.String()
}

// wantNoSecretOf requires that no certificate, key or password of old is in a file of s.
func (s *site) wantNoSecretOf(old *site) {
	s.t.Helper()
	var all string
	for name, file := range stateOf(s.t, s.dir) {
		if file[0] == '-' {
			all += s.read(name)
		}
	}
	for name := range strings.FieldsSeq("ca.crt ca.key cluster.key nodes/db1.pem users/admin.pem users/shop.password") {
		lines := strings.Split(old.read("secrets/"+name), "\n")
		secret := lines[max(0, len(lines)-4)] // near the end of a PEM block
		wantEqual(s.t, "the old "+name+" remains", strings.Contains(all, secret), false)
	}
}

func TestRotation(t *testing.T) {
	h, s := newMember(t, oneShard+withPassword)
	old := s.copy()
	for _, step := range rotationSteps {
		_, err := s.tryStep(stepAfter(step))
		wantError(t, err, "the next step is --rotate "+step)
		before := s.bundle("db1")
		advice := "restart the nodes"
		if isRotating(step) {
			advice = "continue with --rotate " + stepAfter(step)
		}
		wantIn(t, s.rotate(step), advice)
		wantIn(t, s.rotate(step), "no bundle has changed")
		wantIn(t, s.rotate(""), "no bundle has changed")

		// Machines that are one step apart trust each other's certificates.
		after := s.bundle("db1")
		for _, pair := range [][2]*bundle{{before, after}, {after, before}} {
			must(t, verifyCertificate(pair[0].text(serverCertPath), pair[1].text(caPath), s.now))
		}
		h.install(after, consent{})
		h.wantControls()
		old.generate(oneShard + withPassword)
		h.refuses(old.bundle("db1"), allConsent, "older copy of the description")
	}
	h.refuses(old.bundle("db1"), allConsent, "the secrets were replaced after that copy")
	s.wantNoSecretOf(old)
	s.wantPassword(strings.TrimSpace(s.read("secrets/users/shop.password")))
	wantIn(t, s.rotate(addStep), "changed bundles: app db1 db2 db3 ops")
	_, err := s.tryStep("all")
	wantError(t, err, "the steps are")
}

func TestRotationNeverKeepsTheOldClusterKey(t *testing.T) {
	s := generated(t, oneShard)
	old := s.read("secrets/cluster.key")
	s.rotate(addStep)
	wantIn(t, s.rotate(addStep), "has seen the new secrets")
	s.rotate(switchStep)
	s.write("secrets/cluster.key", old)
	_, err := s.tryStep(retireStep)
	wantError(t, err, "cluster.key: it is not ready for --rotate retire")
}

func TestRotationWithEditedFile(t *testing.T) {
	const next = "secrets/" + nextAuthorityName
	s := generated(t, single)
	s.rotate(addStep)
	s.write(next, strings.ReplaceAll("# a comment\n"+s.read(next), "\n", "\r\n"))
	s.rotate(switchStep)
	s.rotate(retireStep)
	wantEqual(t, "the next run", s.generate(single), "no bundle has changed")
}

func TestOlderCopyWithAnotherGroupIsRefused(t *testing.T) {
	const apps = single + "[apps]\na = {machines = ['app'], group = 'own'}\nb = {machines = ['app'], port = 2000}"
	h, s := newHost(t, "app"), newSite(t)
	h.update(s, apps)
	old := s.copy()
	h.update(s, replaced(t, apps, "2000", "2000, group = 'own'"))
	old.generate(apps)
	h.refuses(old.bundle("app"), allConsent, "older copy")
	wantIn(t, h.update(s, replaced(t, apps, "2000", "2000, listen = '0.0.0.0'")), "listens on 0.0.0.0:2000, for anyone")
}

func TestKilledRotationCanBeRepeated(t *testing.T) {
	testutil.SoakOnly(t) // see TestKilledInstallationCanBeRepeated
	old := generated(t, oneShard+withPassword)
	for kill, wasKilled := 1, true; wasKilled; kill += 2 {
		s := old.copy()
		wasKilled = false
		for _, step := range rotationSteps {
			fails := failingAt(kill)
			func() {
				defer func() { wasKilled = recover() != nil || wasKilled }()
				interceptSyncs(func() error {
					if err := fails(); err != nil {
						panic(err)
					}
					return nil
				}, func() { s.rotate(step) })
			}()
			s.rotate(step)
		}
		s.wantNoSecretOf(old)
		must(t, verifyCertificate(s.read("secrets/nodes/db1.pem"), s.read("secrets/ca.crt"), s.now))
	}
}
