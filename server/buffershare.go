package server

// Borrow charges n bytes for memory that belongs to no connection, such as the queues of watches.
// It reports false, and charges nothing, if the bytes would come from the reserve for small requests.
// It never blocks.
func (b *Buffers) Borrow(n int64) bool { return b.take(n, b.admitLimit()) }

// Repay returns n bytes that were borrowed.
func (b *Buffers) Repay(n int64) { b.refund(n) }
