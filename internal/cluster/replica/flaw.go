package replica

// The values of Config.Without for the rules of leases, which have several parts each.
const (
	NoPromise           = 100 + iota // rule 12: a voter does not promise
	NoLeaderPromise                  // rule 12: the leader does not
	NoRestartPromise                 // rule 12: a restart forgets the promise
	NoReport                         // rule 13: a vote does not report it
	NoCandidatePromise               // rule 13: a candidate ignores its own
	NoMargin                         // rules 13 and 14: clocks are trusted not to drift
	LeaseFromAck                     // rule 14: the lease counts from the acknowledgment
	StoppedClock                     // rule 15: the owner's LeaseClock stops while the node is paused
	UncommittedRead                  // rule 15
	UnloggedExpiry                   // rule 15
	LeaseDuringChange                // rule 16
	LeaseDuringTransfer              // rule 17
)
