package setup

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/base/textio"
)

// This file has the rules of 'setup check' that concern one machine at a time.

// compareNode finds a missed bundle by what the server has loaded.
func (c *comparison) compareNode(n observedNode) {
	if n.err != nil {
		c.explainFailure(n)
		return
	}
	s, b := c.plan.secrets, c.plan.bundleOf(n.host)
	authorities, _ := auth.ParseCertificates(s.ca.trusted)
	var other []string
	for _, part := range []struct {
		name   string
		agrees bool
	}{
		{"settings", b.find(configPath).SHA256 == n.File},
		{"users", auth.DigestOfUsers(s.users) == n.Users},
		{"quotas", quotafile.Digest(c.plan.quotas) == n.Quotas},
		{"certificate", strings.HasPrefix(b.text(serverCertPath), n.cert)},
		{"CA", auth.DigestOfCertificates(authorities) == n.ClientCA},
	} {
		if !part.agrees {
			other = append(other, part.name)
		}
	}
	if len(other) > 0 {
		c.addMissedBundle(n.host, strings.Join(other, ", "), true)
	}
	if n.ReloadFailed {
		c.add(difference{Name: "reload_failed", Where: n.host, Summary: "The server cannot load its files.",
			Command: "ssh " + n.host + " journalctl -u weensydb", settles: true})
	}
	if !n.Serving && !c.plan.isCluster() {
		c.add(difference{Name: "loading", Where: n.host, Summary: "The server is loading its data.",
			Command: c.waitCommand(), settles: true})
	}
}

// explainFailure concerns a node that has sent no report.
func (c *comparison) explainFailure(n observedNode) {
	if errors.Is(n.err, errOldRelease) {
		c.Unchecked = append(c.Unchecked, unchecked{n.host, "old release"})
		d := difference{Name: "old_release", Where: n.host, Summary: "The node runs a release before 0.7.0.",
			Advice: `First follow "Upgrade" in docs/maintenance.md.`}
		c.Differences = slices.Insert(c.Differences, 0, d)
		return
	}
	c.Unchecked = append(c.Unchecked, unchecked{n.host, "no answer"})
	d := difference{Name: "no_answer", Where: n.host, Summary: "The node does not answer: " + n.err.Error(), settles: true}
	switch {
	case errors.As(n.err, new(x509.UnknownAuthorityError)):
		d.Advice = "It has another CA than " + c.plan.secrets.dir + ". Make sure that this is the current copy."
	case os.IsTimeout(n.err):
		d.Advice = "Check the machine, its load and the firewall, and restart its server if that hangs."
	default:
		d.Command = textio.ShellAnd(c.installCommand(n.host), "ssh "+n.host+" systemctl start --no-block weensydb")
	}
	c.add(d)
}

// suspectUnchecked extends a missed bundle to the machines that cannot be asked. Installing one again is harmless.
func (c *comparison) suspectUnchecked() {
	if !c.has("missed_bundle") {
		return
	}
	for _, u := range c.Unchecked {
		if !c.plan.bundleOf(u.Machine).has(configPath) {
			c.add(difference{Name: "bundle_unknown", Where: u.Machine, Summary: "The machine may have missed its bundle too.",
				Command: c.installCommand(u.Machine)})
		}
	}
}

func (c *comparison) addMissedBundle(machine, parts string, settles bool) {
	d := difference{Name: "missed_bundle", Where: machine, Command: c.installCommand(machine), settles: settles}
	d.Summary = "The machine differs from its bundle in: " + parts + "."
	if parts == "users" {
		d.Advice = "If users were added there by hand, add them to the description, and install with --replace."
	}
	c.add(d)
}

// compareStart finds a pending restart. The group of a node's files changes at the first start after its bundle.
func (c *comparison) compareStart(n observedNode) {
	reasons := n.Restart
	command := "ssh " + n.host + " systemctl restart weensydb"
	if c.plan.isCluster() {
		wait := c.clusterCommand(fmt.Sprint("status --timeout 10m --wait ", c.plan.fewestVoters()))
		command = textio.ShellAnd(command, wait)
	}
	if n.KeyGroup == string(forApps) {
		reasons = append(slices.Clip(reasons), missingGroup)
		command = textio.ShellAnd(c.installCommand(n.host), command)
	}
	if len(reasons) > 0 {
		summary := "The server needs a restart for " + strings.Join(reasons, ", ") + "."
		c.add(difference{Name: "restart_needed", Where: n.host, Summary: summary, Command: command})
	}
}

// compareQuotas also works before the bundles are installed. A quota applies to each shard.
func (c *comparison) compareQuotas(seen *observation) {
	for _, q := range c.plan.quotas {
		var used int64
		for _, n := range seen.nodes {
			used = max(used, n.QuotaUsage[q.Prefix])
		}
		if used > q.Size {
			summary := fmt.Sprintf("Keys use %s, but %s is %s, so it refuses their writes.",
				sizeText(used), quotaName(q), sizeText(q.Size))
			c.add(difference{Name: "quota_below_usage", Summary: summary,
				Advice: "Raise that quota or memory in the description, lower other quotas, or delete keys."})
		}
	}
}

// maxArchiveAge allows for an idle database, whose archive advances once a minute, and for a node's restart.
const maxArchiveAge = 3 * time.Minute

// compareArchive says nothing during an outage, which stops the archiver too.
func (c *comparison) compareArchive(seen *observation) {
	var ages []time.Duration
	serves := false
	for _, n := range seen.nodes {
		serves = serves || n.Serving
		if n.ArchiveAgeMillis != nil {
			ages = append(ages, time.Duration(*n.ArchiveAgeMillis)*time.Millisecond)
		}
	}
	summary, restart := "The archiver has not reported a restorable moment yet.", "" // its first base may take long
	if len(ages) > 0 {
		summary = fmt.Sprintf("The archive has not advanced for %v.", slices.Min(ages).Round(time.Second))
		restart = "systemctl restart weensydb-archive; "
	}
	if serves && (len(ages) == 0 || slices.Min(ages) > maxArchiveAge) {
		c.add(difference{Name: "archive_stalled", Where: c.plan.admin, Summary: summary, settles: true,
			Command: "ssh " + c.plan.admin + " '" + restart + "journalctl -n 20 -u weensydb-archive'"})
	}
}

// compareOtherMachines concerns the roles that no node reports on. Only those of this machine can be checked.
func (c *comparison) compareOtherMachines(local *machine) {
	own := c.plan.bundleOf(local.describedAs(c.plan.admin))
	for _, b := range c.plan.bundles {
		switch {
		case b == own && c.compareThisMachine(local, b):
		case !b.has(configPath):
			c.Unchecked = append(c.Unchecked, unchecked{b.Machine, "no node"})
		case b.has(proxyPath) || b.has(archiveEnvPath):
			c.Unchecked = append(c.Unchecked, unchecked{b.Machine, "except for its node"})
		}
	}
}

// describedAs returns the name of the installed bundle, or else admin if that is this machine.
func (m *machine) describedAs(admin string) string {
	manifest, _, err := m.read(manifestPath)
	if installed, err := parseManifest(manifest); err == nil {
		return installed.Machine
	}
	if err == nil && m.isNamed(admin) {
		return admin
	}
	return ""
}

// compareThisMachine reports whether it could read the files.
func (c *comparison) compareThisMachine(local *machine, b *bundle) bool {
	var other []string
	for _, f := range b.Files {
		content, _, err := local.read(f.Path)
		if errors.Is(err, fs.ErrPermission) {
			return false
		}
		if content != f.content {
			other = append(other, f.Path)
		}
	}
	if len(other) > 1 {
		other = []string{fmt.Sprintf("%s and %d more", other[0], len(other)-1)}
	}
	if len(other) > 0 {
		c.addMissedBundle(b.Machine, other[0], false)
		return true
	}
	for _, service := range bundleServices {
		if !b.has(service.marker) {
			continue
		}
		if state, _ := local.run("systemctl", "is-active", service.unit); state != "active" {
			c.add(difference{Name: "service_stopped", Where: b.Machine, Summary: service.unit + " is not running.",
				Command: "ssh " + b.Machine + " systemctl start " + service.unit, settles: true})
		}
	}
	return true
}
