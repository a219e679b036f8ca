package threads

// Size is the number of threads in a Program, and how many times each does its work.
type Size struct{ Threads, Times int }

// Example is a program at two sizes.
type Example struct {
	New      func(Size) *Program
	Small    Size   // for the simulator, which explores every interleaving
	Large    Size   // for goroutines
	Violates string // the invariant that a faulty program violates; empty for a correct one
}

// Examples are the programs, by the names of their scenarios in the laboratory.
var Examples = map[string]Example{
	"sync/lost-update":      {counter(loadThenStore), Size{2, 1}, Size{4, 1000}, noLostUpdate},
	"sync/atomic-increment": {counter(atomicIncrement), Size{2, 1}, Size{4, 1000}, ""},
	"sync/mutex":            {lockedCounter, Size{2, 1}, Size{4, 1000}, ""},
	"sync/check-then-use":   {boxOffice(checkThenUse), Size{2, 1}, Size{8, 10}, noOversell},
	"sync/cas":              {boxOffice(compareAndSwap), Size{2, 1}, Size{8, 10}, ""},
	"sync/tocttou":          {privilegedWriter(checkThenOpen), Size{2, 1}, Size{2, 1000}, passwordsIntact},
	"sync/tocttou-fixed":    {privilegedWriter(openThenCheck), Size{2, 1}, Size{2, 1000}, ""},
	"sync/lost-wake-up":     {producerConsumer(produceWithSleep, consumeWithSleep), Size{2, 1}, Size{2, 1000}, Progress},
	"sync/bounded-buffer":   {producerConsumer(produce, consume), Size{3, 1}, Size{4, 100}, ""},
	"sync/semaphore":        {pool(2, useResource), Size{3, 1}, Size{5, 100}, ""},
	"sync/unfair-lock":      {contend(newTestAndSet), Size{2, 2}, Size{4, 100}, boundedWaiting},
	"sync/ticket-lock":      {contend(newTicketLock), Size{2, 2}, Size{4, 100}, ""},
	"sync/bakery":           {contend(newBakery), Size{2, 1}, Size{4, 100}, ""},

	"philosophers/naive":         {philosophers(dine), Size{3, 1}, Size{5, 100}, Progress},
	"philosophers/ordered-forks": {philosophers(dineInOrder), Size{3, 1}, Size{5, 100}, ""},

	"pass-the-ball/deadlock":                  {ballGame(sourceFirst), Size{3, 1}, Size{4, 100}, Progress},
	"pass-the-ball/destination-first-literal": {ballGame(lockDestinationFirst), Size{2, 1}, Size{4, 100}, Progress},
	"pass-the-ball/destination-first":         {ballGame(destinationFirst), Size{3, 1}, Size{4, 100}, ""},
	"pass-the-ball/re-check":                  {ballGame(releaseAndRecheck), Size{3, 1}, Size{4, 100}, ""},
	"pass-the-ball/try-lock":                  {ballGame(tryLock), Size{2, 1}, Size{4, 100}, ""},

	"mailbox/producer-consumer": {delivery(1, (*mailbox).receive), Size{2, 2}, Size{4, 50}, ""},
	"mailbox/double-delivery":   {delivery(2, (*mailbox).peekThenRemove), Size{3, 1}, Size{4, 50}, deliveredOnce},
	"mailbox/two-receivers":     {delivery(2, (*mailbox).receive), Size{3, 1}, Size{4, 50}, ""},
	"mailbox/shared-replies":    {clientServer(sharedReplies), Size{3, 1}, Size{4, 50}, ownReply},
	"mailbox/client-server":     {clientServer(privateReplies), Size{3, 1}, Size{4, 50}, ""},
}
