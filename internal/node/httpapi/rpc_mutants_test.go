//go:build integration

package httpapi

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestCatchesMutantsOfCalls(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	testutil.CatchMutants(t, "rpc", []testutil.Mutant{
		{
			Name: "any identity is accepted", Test: "TestLeaseIsValidOnlyInItsDatabase", File: "lease.go",
			Old: "identity != own {", New: "identity != own && !active {",
		},
		{
			Name: "equal labels share a grant", Test: "TestHolderIsOnlyALabel", File: "lock.go",
			Old: `if id == "" {`, New: `if id == "" && !active {`,
		},
	})
}
