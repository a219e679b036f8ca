package shard

// A Flaw breaks one rule, to show that the simulation notices. The zero value breaks none.
type Flaw int

// The flaws, with the rule that each breaks.
const (
	ServeHeld     Flaw = iota + 1 // 1: a hold blocks nothing
	ServeUnowned                  // 1: a shard trusts the Splitter
	EarlyCommit                   // 2: a decision leaves before its round completes
	EarlyAbort                    // 2: so does a presumed abort
	EarlyCatalog                  // 2: and a catalog
	EarlyWindow                   // 3: a window with an unknown outcome does not wait for its other parts
	FalseRefusal                  // 3: an unknown outcome is reported as not executed
	MissingVote                   // 4: silence counts as a vote
	AnyPromise                    // 5: a participant ignores the position in an outcome
	AbortLive                     // 5: the promise of an attempt in progress is aborted
	AbortPrepared                 // 5: so is that of a client's open transaction
	EarlyForget                   // 6: a decision is forgotten without acknowledgements
	FreeReads                     // 7: a part that only reads makes no promise
	HoldPromised                  // 8: slots are held despite promises
	ForgetHold                    // 8: a hold ends with its Leader
	AnySource                     // 9: a new Leader of the source completes a move
	AnyBatch                      // 9: the target imports a repeated batch
	DirtyImport                   // 10: a shard keeps unowned items
	NoRaise                       // 11: shards ignore each other's numbers
	LocalReceipt                  // 12: a receipt stays with the key's owner
)
