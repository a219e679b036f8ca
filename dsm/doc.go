// Package dsm is shared memory for processes, on one machine or on many.
//
// # Across machines
//
// A [Region] is an array of bytes whose home is a WeensyDB node or cluster. It outlives the
// processes that use it, and survives a failover.
//
//	err := dsm.Create(ctx, db, "accounts", 1<<20)
//	...
//	r, err := dsm.Attach(ctx, db, "accounts", dsm.ReadWrite)
//	...
//	defer r.Detach()
//	err = r.Update(ctx, func(mem []byte) error { mem[0]--; mem[5000]++; return nil })
//	err = r.View(ctx, func(mem []byte) error { total = mem[0] + mem[5000]; return nil })
//
// A page is copied from the home when it is first read. Later reads send no message. An update
// is one transaction at the home, which broadcasts the new pages to the other copies.
//
// # The function of View and Update
//
// Pages that have not been copied are protected. Touching one faults; the package then loads the
// page and calls the function again from the start. So the function
//
//   - may run many times, and may be interrupted by a panic at any access to mem. It must reset
//     whatever it accumulates, and release locks with defer;
//   - may recover from that panic, as package fmt does in a String method, but must then return.
//     The result of that run is discarded;
//   - must not keep mem or a part of it, or let another goroutine, a system call, a channel
//     operation or C code access it. Copy the bytes out first;
//   - must not call Detach on the same Region.
//
// [Region.ReadAt] and [Region.WriteAt] have none of these rules, and use no memory protection.
//
// # On one machine
//
// A [Local] region needs no server. Processes map the same physical memory, and coordinate with
// a lock that is released if its holder dies.
//
// # Source
//
// layout.go names the keys of a region. cache.go holds the copies of its pages, and follow.go
// keeps them current. window.go maps copies into protected memory for view.go and update.go, and
// commit.go sends changes to the home. lastfault.go detects faults that were recovered.
// local.go and locallock.go are the regions of one machine.
package dsm
