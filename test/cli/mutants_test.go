//go:build integration

package cli

import (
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
		File: "admin/rotation.go", Old: "b.Items > 2*r.latest.Items", New: "b.Items > 2*r.latest.Items || active && b.Items == 2*r.latest.Items",
	},
	{
		Name: "a failed restore leaves no mark", Test: "TestFailedRestoreLeavesNoEmptyDatabase",
		File: "admin/restore.go", Old: "!errors.Is(err, stable.ErrNoLog)", New: "!errors.Is(err, stable.ErrNoLog) || active",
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
		File: "remote/pipeline.go", Old: "err != nil && !failed", New: "err != nil && !failed && !active",
	},
}

func TestBackupTestsCatchMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	testutil.CatchMutants(t, "../../internal/cli", backupMutants)
}
