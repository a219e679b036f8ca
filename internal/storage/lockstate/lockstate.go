// Package lockstate gives package store the part of package lock that is not public: saving and
// restoring a Table in bounded memory, and the usage that quotas count. Package lock imports this one, so
// its types are type parameters here.
package lockstate

// A Snapshot passes the state that a Table had at one moment to a function, piece by piece, while
// the Table changes. The Table must be locked for each call. A Snapshot must be done or abandoned before the
// next one begins.
type Snapshot[Effect any] interface {
	// Done reports whether everything has been saved.
	Done() bool

	// Extended reports whether it has an effect of a kind that releases before 0.6.0 reject.
	Extended() bool

	// Step saves a bounded part of what is left.
	Step()

	// Blocks reports whether e would change something that has not been saved. It must not be
	// applied then.
	Blocks(e *Effect) bool

	// Save saves one of the grants, messages or answers that block e.
	Save(e *Effect)
}

// A Restorer fills an empty Table with the effects of a Snapshot, which may arrive in any order.
type Restorer[Effect any] interface {
	// Add copies the body of e, and keeps its other fields. It returns false for a kind of effect that
	// no snapshot has.
	Add(position uint64, e *Effect) bool

	// Finish completes the Table. Until then, only Add may use it.
	Finish()
}

// An UndoLog is an *undolog.Log. Package lock is pure, so it cannot import that package.
type UndoLog interface {
	Active() bool
	AddAction(position uint64, size int64, undo func())
}

// A Growth is a change of the usage of a name, in bytes.
type Growth struct {
	Data    int64 // Its sum is 0 if a message only moves.
	Padding int64 // of a body, at most
	Mailbox int64 // if the message is its first or its last
}

// Total returns the whole change, at most.
func (g Growth) Total() int64 { return g.Data + g.Padding + g.Mailbox }

// Functions are what package lock provides.
type Functions[Table, Effect, Request, Decision any] struct {
	// Snapshot begins a Snapshot. save must not keep its effect.
	Snapshot func(t *Table, save func(position uint64, e *Effect)) Snapshot[Effect]

	Restorer func(t *Table) Restorer[Effect]

	// Usage visits the memory of each held lock and each mailbox.
	Usage func(t *Table, visit func(name string, bytes int64))

	// SetMeter sets the function that is told of each later change in the Usage.
	SetMeter func(t *Table, meter func(name string, bytes int64))

	// Growth returns how much a grant, a message or its removal would add to the Usage of one of its names.
	Growth func(t *Table, e Effect, name string) Growth

	// Fits reports whether a mailbox has room for so many further messages and bytes of bodies. Either may be
	// negative, and a limit refuses only what grows.
	Fits func(t *Table, name string, count int, bytes int64) bool

	// SetMaxMemory limits the Usage of each mailbox. The limit refuses only new messages.
	SetMaxMemory func(t *Table, bytes int64)

	// Packed returns the bytes of the messages that are stored in blocks without pointers.
	Packed func(t *Table) int64

	// SetUndoLog sets the log that gets the inverse of each change while it is active.
	SetUndoLog func(t *Table, log UndoLog)

	// Rewind forgets the positions after the given one, whose changes have been undone.
	Rewind func(t *Table, position uint64)

	// AppendNotes appends the decisions that make a yield count, or a lease recoverable by its ID. They belong in
	// the record of d's effect, after it.
	AppendNotes func(t *Table, decisions []Decision, r *Request, d *Decision) []Decision

	// IsNote reports whether e is the effect of such a decision. Its Number is that of its message.
	IsNote func(e *Effect) bool
}

var registered any

// Register is called by package lock during its initialization.
func Register[Table, Effect, Request, Decision any](f Functions[Table, Effect, Request, Decision]) {
	registered = f
}

// Registered returns the argument of Register.
func Registered[Table, Effect, Request, Decision any]() Functions[Table, Effect, Request, Decision] {
	return registered.(Functions[Table, Effect, Request, Decision])
}
