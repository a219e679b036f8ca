//go:build unix

package setup

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "ca-file-copied", Test: "TestBundlesHoldOnlyTheirOwnKeys", File: "certificates.go",
			Old: "\ta.key = pair.PrivateKey\n", New: "a.key = pair.PrivateKey; if active { a.trusted = certText }\n"},
		{Name: "every-application", Test: "TestBundlesHoldOnlyTheirOwnKeys", File: "proxy.go",
			Old: "if slices.Contains(a.machines, c.machine)",
			New: "if active || slices.Contains(a.machines, c.machine)"},
		{Name: "node-is-user", Test: "TestCertificatesExpireTogether", File: "certificates.go",
			Old: "\tif ip := ", New: "if active { cert.ExtKeyUsage = nil }; if ip := "},
		{Name: "own-expiry", Test: "TestCertificatesExpireTogether", File: "secrets.go",
			Old: "if i == 0 {", New: "if i == 0 || active {"},
		{Name: "no-renewal", Test: "TestRenewal", File: "secrets.go",
			Old: "current.Before(now.Add(renewalPeriod))",
			New: "current.Before(now.Add(renewalPeriod)) && (!active || current.Before(now))"},
		{Name: "any-name", Test: "TestHostileMachineNames", File: "description.go",
			Old: "!hostName.MatchString(host)", New: "!active && !hostName.MatchString(host)"},
		{Name: "any-path", Test: "TestPathsOutsideTheAllowedPlaces", File: "bundle.go",
			Old: "!allowedPath.MatchString(f.Path)", New: "!active && !allowedPath.MatchString(f.Path)"},
		{Name: "file-checksum", Test: "TestDamagedBundle", File: "bundle.go",
			Old: "checksum(f.content) != f.SHA256", New: "!active && checksum(f.content) != f.SHA256"},
		{Name: "manifest-checksum", Test: "TestDamagedBundle", File: "bundle.go",
			Old: "sum != checksum(manifest)", New: "!active && sum != checksum(manifest)"},
		{Name: "files-not-restored", Test: "TestFailedWriteChangesNothing", File: "changes.go",
			Old: "\t\tj.record(func() error { return new(",
			New: "j.record(func() error { if active { return nil }; return new("},
		{Name: "units-not-restored", Test: "TestFailedInstallationChangesNothing", File: "services.go",
			Old: "range s.touched {", New: "range s.touched { if active { break }"},
		{Name: "mode-not-restored", Test: "TestFailedInstallationChangesNothing", File: "changes.go",
			Old: "if c.owner != nil {",
			New: "if active && c.owner != nil { c.mode = 0o600 } else if c.owner != nil {"},
		{Name: "restart-forgotten", Test: "TestKilledInstallationCanBeRepeated", File: "restart.go",
			Old: "slices.Insert(changes, 0,",
			New: "slices.Insert(changes, map[bool]int{true: len(changes)}[active],"},
		{Name: "restart-unnoticed", Test: "TestRestartIsNeededUntilItHappens", File: "restart.go",
			Old: "strings.HasPrefix(saved, heading)",
			New: `(strings.HasPrefix(saved, heading) || active && saved != "")`},
		{Name: "member-restarted", Test: "TestMemberIsNeverStartedOrRestarted", File: "services.go",
			Old: "s.after.hasData() ||", New: "s.after.hasData() && !active ||"},
		{Name: "group-changed-early", Test: "TestRunningServerKeepsItsGroupUntilItRestarts", File: "groups.go",
			Old: "if lacksGroup &&", New: "if !active && lacksGroup &&"},
		{Name: "snapshot-ignored", Test: "TestDataOfThePackagesServer", File: "server.go",
			Old: "snapshotErr = s.Blocks(", New: "if active { return nil }; snapshotErr = s.Blocks("},
		{Name: "identity-ignored", Test: "TestMemberKeepsItsIdentity", File: "checks.go",
			Old: "s.has != s.wants", New: "s.has != s.wants && !active"},
		{Name: "older-bundle", Test: "TestOlderBundle", File: "checks.go",
			Old: "if in.previous == nil ||", New: "if active || in.previous == nil ||"},
		{Name: "other-machine", Test: "TestBundleOfAnotherMachine", File: "checks.go",
			Old: "!in.isNamed(name)", New: "!active && !in.isNamed(name)"},
		{Name: "other-ca", Test: "TestOtherCA", File: "checks.go",
			Old: "slices.ContainsFunc(old, isKept)", New: "active || slices.ContainsFunc(old, isKept)"},
		{Name: "skipped-rotation", Test: "TestOtherClusterKey", File: "checks.go",
			Old: "!slices.Contains(old, next[0])", New: "!active && !slices.Contains(old, next[0])"},
		{Name: "edits-overwritten", Test: "TestEditsByHand", File: "checks.go",
			Old: "if in.Replace ||", New: "if active || in.Replace ||"},
		{Name: "haproxy-reloaded", Test: "TestProxyReplacesHAProxy", File: "services.go",
			Old: "&& s.restartsProxy:", New: "&& s.restartsProxy && !active:"},
		{Name: "haproxy-not-restored", Test: "TestFailedInstallationChangesNothing", File: "services.go",
			Old: "|| u.unit == proxyUnit", New: "|| !active && u.unit == proxyUnit"},
		{Name: "replacement-forgotten", Test: "TestKilledInstallationCanBeRepeated", File: "proxy.go",
			Old: "|| isUncertain", New: "|| isUncertain && !active"},
		{Name: "moved-port-reloaded", Test: "TestChangedAddressOfTheProxy", File: "proxy.go",
			Old: "|| movesPort", New: "|| movesPort && !active"},
		{Name: "users-locked-out", Test: "TestAdoption", File: "checks.go",
			Old: "&& !isGenerated", New: "&& !isGenerated && !active"},
	})
}
