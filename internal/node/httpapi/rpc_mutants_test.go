//go:build integration

package httpapi

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestCatchesMutantsOfCalls(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.CatchMutants(t, "rpc", []testutil.Mutant{
		{
			Name: "any identity is accepted", Test: "TestLeaseIsValidOnlyInItsDatabase", File: "lease.go",
			Old: "identity != own {", New: "identity != own && !active {",
		},
		{
			Name: "a shard's full quota looks like a full memory", Test: "TestErrorNamesTheQuotaOnEveryRoute",
			File: "../../../cluster/shard/transaction.go", Old: "t.copyRefusal()", New: "if !active { t.copyRefusal() }",
		},
		{
			Name: "equal labels share a grant", Test: "TestHolderIsOnlyALabel", File: "lock.go",
			Old: `if id == "" {`, New: `if id == "" && !active {`,
		},
		{
			Name: "a watch takes the place of a call", Test: "TestWaitsBlockNoCall", File: "handler.go",
			Old: "	c.park()", New: "	if !active {\nc.park()\n}",
		},
		{
			Name: "a lock wait takes the place of a call", Test: "TestWaitsBlockNoCall", File: "execute.go",
			Old: "if waits {\n			c.park()", New: "if waits && !active {\nc.park()",
		},
		{
			Name: "a removal takes later messages", Test: "TestRemoveMessages", File: "backlog.go",
			Old: "found.Number > m.Last:", New: "found.Number > m.Last && !active:",
		},
		{
			Name: "a refused move keeps its leases", Test: "TestRefusedMoveLosesNothing", File: "backlog.go",
			Old: "	defer r.giveBack()", New: "if !active {\ndefer r.giveBack()\n}",
		},
		{
			Name: "the length of a message is ignored", Test: "TestMalformedGRPCCalls", File: "grpc.go",
			Old: "!= c.upload.announced {", New: "!= c.upload.announced && !active {",
		},
	})
}
