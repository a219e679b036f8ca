package health

// Unreached is the condition of another shard whose leader this node does not reach.
var Unreached = Condition{
	Name: ShardUnavailable, Severity: Critical, Summary: "This node reaches no leader of the shard, so requests for its keys fail.",
	Advice: "Start a majority of its voters, or repair the network. See 'weensydb cluster status', and for a permanent loss 'cluster recover' and 'cluster shard abandon'.",
}

// unlisted is the condition of a recovered shard until the catalog lists it.
var unlisted = Condition{
	Name: ShardUnavailable, Severity: Critical, Summary: "The shard was recovered, and requests for its keys fail until the catalog of shards lists it again.",
	Advice: "'weensydb cluster status' says what it waits for.",
}

// RepeatRestore is the remedy for an interrupted restore.
const RepeatRestore = "run 'weensydb cluster create --restore FILE' or 'weensydb cluster restore FILE' again"

// RestoreWarning is RestoreInProgress in the words of 'weensydb cluster status'.
const RestoreWarning = "a restore is in progress, so no client is served; if it was interrupted, " + RepeatRestore

// RestoreInProgress is the condition of a cluster that was created or closed for a restore, until that has ended.
var RestoreInProgress = Condition{
	Name: Restoring, Severity: Critical, Summary: "A restore is in progress, so no client is served.",
	Advice: "Wait for it. If it was interrupted, " + RepeatRestore + ".",
}

// Claimed is the condition of a cluster without shards that runs at the addresses of a lost shard 0.
func Claimed(by string) Condition {
	return Condition{
		Name: ShardUnavailable, Severity: Critical,
		Summary: "The node at " + by + " expects shard 0 of its cluster here, but this is another cluster, without that data.",
		Advice:  "Stop this cluster and see 'weensydb cluster shard abandon --help', or stop that node if it is obsolete.",
	}
}

// UnreachedEmpty is Unreached for a shard that is joining, or has been emptied.
var UnreachedEmpty = Condition{
	Name: ShardUnavailable, Severity: Warning, Summary: "This node reaches no leader of the shard, which owns no slots.",
	Advice: "Start its nodes, or remove it with 'weensydb cluster shard remove'.", Transient: true,
}
