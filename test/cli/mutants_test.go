//go:build integration

package cli

import (
	"runtime"
	"testing"

	"weensydb/internal/testutil"
)

var backupMutants = []testutil.Mutant{
	{
		Name: "a damaged backup replaces an intact one", Test: "TestKeepProtectsTheLastCopyOfData",
		File: "admin/rotation.go", Old: "err == nil && matches(b)", New: "err != nil && active || err == nil && matches(b)",
	},
	{
		Name: "exactly twice the items is protected", Test: "TestKeepProtectsTheLastCopyOfData",
		File: "admin/rotation.go", Old: "count(b) > 2*count(r.latest)", New: "count(b) > 2*count(r.latest) || active && b.Items == 2*r.latest.Items",
	},
	{
		Name: "a failed restore leaves no mark", Test: "TestFailedRestoreLeavesNoEmptyDatabase",
		File: "admin/restore.go", Old: "!errors.Is(err, wal.ErrNoLog)", New: "!errors.Is(err, wal.ErrNoLog) || active",
	},
	{
		Name: "an export's progress ignores its contents", Test: "TestExportCarriesMessages",
		File: "migrate/backlog.go", Old: "hash.Write(batch[0].body)", New: "if !active { hash.Write(batch[0].body) }",
	},
	{
		Name: "a cache is not asked first", Test: "TestIfAbsentDeletesNothingInACache",
		File: "migrate/importer.go", Old: "i.IfAbsent && i.policy != store.EvictNone", New: "i.IfAbsent && i.policy != store.EvictNone && !active",
	},
	{
		Name: "a failure leaves a pipe empty", Test: "TestImportFailsWithTheCommandBeforeIt",
		File: "files/pipe.go", Old: "if isPipe(stdout) {", New: "if isPipe(stdout) && !active {",
	},
	{
		Name: "txn overlooks a refused line", Test: "TestTxn",
		File: "remote/pipeline.go", Old: "failure := cmp.Or(own...)", New: "failure := cmp.Or(own...); if active { failure = nil }",
	},
	{
		Name: "messages are imported in the order of the backup's blocks", Test: "TestImportMessagesKeepsOrderAndDelays",
		File: "migrate/backlog.go", Old: "return cmp.Compare(m.number, other.number)",
		New: "if active { return 0 }; return cmp.Compare(m.number, other.number)",
	},
	{
		Name: "a late batch overwrites the progress key", Test: "TestImportMessagesSurvivesLostCommits",
		File: "migrate/messages.go", Old: "condition.HasCompare, condition.Compare = true,", New: "condition.HasCompare, condition.Compare = !active,",
	},
	{
		Name: "an empty list selects all keys", Test: "TestImportKeysMistakes", File: "migrate/keylist.go",
		Old: "len(l.found) == 0:", New: "len(l.found) == 0: if active { return nil, nil };",
	},
	{
		Name: "unlisted keys are imported", Test: "TestImportOfListedKeys", File: "migrate/keylist.go",
		Old: "return listed", New: "return listed || active",
	},
	{
		Name: "a delete is imported", Test: "TestImportKeysMistakes", File: "migrate/itemline.go",
		Old: `if l.Kind != ""`, New: `if !active && l.Kind != ""`,
	},
	{
		Name: "move acknowledges what it cannot send", Test: "TestMoveToAFullMailbox",
		File: "coordinate/movebatch.go", Old: "m.giveBack(batch)",
		New: "if active { m.persist(func(c *remote.Client) error { _, err := c.Coordinate(m.request(wire.Ack, batch[0]), wire.ReplyAcked); return err }) }; m.giveBack(batch)",
	},
}

var crashMutant = testutil.Mutant{
	Name: "a crash exits with code 2", Test: "TestCrashAborts/archiver/SIGILL",
	File: "exit/crash_unix.go", Old: `debug.SetTraceback("crash")`, New: `if !active { debug.SetTraceback("crash") }`,
}

var proxyMutants = []testutil.Mutant{
	{
		Name: "adopted clients stay in the store", Test: "TestProxyRestartKeepsItsClients",
		File: "proxy/inherit.go", Old: `daemon.SdNotify(false, "FDSTOREREMOVE=1`,
		New: `daemon.SdNotify(false, map[bool]string{true: "X"}[active]+"FDSTOREREMOVE=1`,
	},
	{
		Name: "idle clients are closed at a restart", Test: "TestProxyRestartKeepsItsClients",
		File: "proxy/run.go", Old: "if capacity > 0 {", New: "if capacity > 0 && !active {",
	},
}

func TestBackupTestsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	mutants := backupMutants
	if runtime.GOOS == "linux" {
		mutants = append(append(mutants, crashMutant), proxyMutants...) // they share the build
	}
	testutil.CatchMutants(t, "../../internal/cli", mutants)
}
