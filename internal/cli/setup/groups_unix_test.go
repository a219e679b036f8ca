//go:build unix

package setup

import (
	"path"
	"strings"
	"testing"
)

func TestApplicationsReadOnlyTheirFiles(t *testing.T) {
	b := generated(t, allRoles+"blog = {machines = ['db1'], port = 2000, group = 'blog'}").bundle("db1")
	readable := map[access]string{}
	for _, f := range b.Files {
		readable[f.Readers] += " " + path.Base(f.Path)
	}
	wantEqual(t, "the common group", readable["weensydb-secrets"], " shop.pem")
	wantEqual(t, "the group of blog", readable["blog"], " blog.pem")
	wantIn(t, b.text(unitPath(proxyUnit)), "\nSupplementaryGroups=weensydb-secrets blog\n")
}

func TestNewGroupRestartsTheProxy(t *testing.T) {
	h, s := newHost(t, "app"), newSite(t)
	h.update(s, single+shop)
	withGroup := replaced(t, single+shop, "}", ", group = 'shop'}")
	h.update(s, withGroup)
	h.wantControls("restart " + proxyUnit)
	h.wantMode(appCertDir+"/shop.pem", 0o640, "shop")
}

func TestRunningServerKeepsItsGroupUntilItRestarts(t *testing.T) {
	s := generated(t, adopted)
	h := newMemberByHand(t, s)
	wantGroup := func(group string) {
		t.Helper()
		for _, path := range serverSecrets {
			h.wantMode(path, 0o640, group)
		}
	}
	const needed = "the group weensydb-services; see"
	wantIn(t, h.install(s.bundle(h.name), consent{Replace: true, RemoveUsers: []string{"reports"}}), needed)
	wantGroup("weensydb-secrets")
	s.renew()
	wantIn(t, h.install(s.bundle(h.name), consent{}), needed)
	h.wantControls()
	wantGroup("weensydb-secrets")

	h.control("restart", serverUnit)
	wantGroup("weensydb-services")
	s.renew()
	wantEqual(t, "output", h.install(s.bundle(h.name), consent{}), h.name+": installed")
	wantGroup("weensydb-services")
}

func TestGroupsAfterBundlesOfRelease(t *testing.T) {
	s := releasedSite(t)
	empty, admin := newReleasedHost(t, s.bundle("db1")), newReleasedHost(t, s.bundle("ops"))
	empty.update(s, s.read(descriptionName))
	wantIn(t, strings.Join(empty.controls, "\n"), serverUnit)
	empty.wantMode(serverCertPath, 0o640, "weensydb-services")
	admin.update(s, s.read(descriptionName))
	wantIn(t, strings.Join(admin.controls, "\n"), "restart --no-block "+archiverUnit)
	admin.wantMode(backupCertPath, 0o640, "weensydb-services")
}
