package route

// A Flaw breaks one rule, to show that the simulation notices. The zero value breaks none.
type Flaw int

// The flaws, with the rule that each breaks.
const (
	EarlyAnswer    Flaw = iota + 1 // 2: a result leaves before its round completes
	FalseWitness                   // 2: a node in a later term confirms the leader of an earlier one
	NoLease                        // 3: the Leader ignores the lease
	LeaseOnArrival                 // 3: it checks the lease only when a window arrives
	HastyUnknown                   // 4: the Sender gives up as soon as it loses a channel
	LateMark                       // 5: the mark is raised when a window ends
	NoEnd                          // 5: a channel executes after the note of its end
	EarlyNote                      // 5: an answer is logged before its round
	EarlySettle                    // 5: a channel is settled without its end or a later term
	BlindZero                      // 5: a mark in missing entries counts as zero
	RepeatWaiters                  // 6: a window below the mark is sent again if it is a waiter
	AfterLeaving                   // 7: a write is sent for a client that left while there was no leader
	FalseRefusal                   // 8: a window that is not settled is reported as not executed
	HastyTransfer                  // 9: a resigning leader says goodbye before it has answered
)
