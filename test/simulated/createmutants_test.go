//go:build integration

package simulated

import "weensydb/internal/testutil"

// createMutants break the creation of a cluster. TestSearchesCatchMutants builds them.
var createMutants = []testutil.Mutant{
	{
		Name: "create: a permit never expires", Test: "TestPermit/it_expires",
		File: "permit.go", Old: "if !time.Now().Before(h.expires) {",
		New: "if !active && !time.Now().Before(h.expires) {",
	},
	{
		Name: "create: a permit outlives the command", Test: "TestInterruptedCreate/ends_before",
		File: "permit.go", Old: "if h.permit == p {",
		New: "if !active && h.permit == p {",
	},
	{
		Name: "create: any process takes a permit", Test: "TestPermit/one_process",
		File: "permit.go", Old: "case q.Instance != h.instance:",
		New: "case !active && q.Instance != h.instance:",
	},
	{
		Name: "create: an older cluster counts as the new one", Test: "TestInterruptedCreate/older_cluster",
		File: "admin/create.go", Old: "if slices.Contains(c.planned, member.Cluster) {",
		New: "if active && len(c.planned) > 0 || slices.Contains(c.planned, member.Cluster) {",
	},
	{
		Name: "create: a permit ignores the calls of other shards", Test: "TestErasedNodesFoundNothing/not_listed",
		File: "newcomer.go", Old: "replies = append(replies, n.askCallers(ctx, &n.callers)...)",
		New: "if !active { replies = append(replies, n.askCallers(ctx, &n.callers)...) }",
	},
	{
		Name: "create: a list may have nodes of two clusters", Test: "TestChooseNode/different_clusters",
		File: "admin/choose.go", Old: "; a != b {",
		New: "; !active && a != b {",
	},
	{
		Name: "create: a refused node enables shards", Test: "TestJoinerEnablesShards/max-item-size",
		File: "shardcalls.go", Old: "if err := adm.checkCommand(ctx, q); err != nil {",
		New: "if active && addsFirstShard(q) { adm.command(ctx, shard.Command{Kind: shard.Enable}) }; " +
			"if err := adm.checkCommand(ctx, q); err != nil {",
	},
}
