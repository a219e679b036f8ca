package dsm

import (
	"context"
	"errors"
	"maps"
	"slices"
)

// View calls f with the region's memory, mapped read-only, and returns its error. The package
// documentation gives the rules for f. A write in f ends the View with ErrReadOnly.
//
// f sees the region as it was after some committed update, never part of one. That includes every
// update that this Region has made or seen before the call. It may lack the latest updates of
// others, for as long as the home is unreachable; call Sync first to exclude that. A View of pages
// that this Region has already read sends no message.
func (r *Region) View(ctx context.Context, f func(mem []byte) error) error {
	result, err := r.sharedView(ctx, f)
	if err == errWindowBusy {
		result, err = r.privateView(ctx, f)
	}
	if err != nil {
		return failed("view", r.name, err)
	}
	return result
}

// errWindowBusy means that a View needs a change to the shared window while others use it. Waiting
// for their functions could take any time, or deadlock.
var errWindowBusy = errors.New("the shared window is busy")

// sharedView runs f on the window that Views share, which keeps its pages between them.
func (r *Region) sharedView(ctx context.Context, f func(mem []byte) error) (result, err error) {
	generation := r.cache.generation.Load()
	for faults := 0; ctx.Err() == nil; {
		done, missing, result, err := r.tryView(generation, faults, f)
		if done || err != nil {
			return result, err
		}
		if len(missing) > 0 {
			faults++
			if _, err := r.cache.read(ctx, missing); err != nil {
				return nil, err
			}
		}
		if err := r.refreshView(missing); err != nil {
			return nil, err
		}
	}
	return nil, ctx.Err()
}

func (r *Region) privateView(ctx context.Context, f func(mem []byte) error) (result, err error) {
	w, err := r.newWindow(ReadOnly)
	if err != nil {
		return nil, err
	}
	defer release(w.mem)
	_, result, err = w.complete(ctx, r.cache, f)
	return result, err
}

// tryView runs f, if the shared window is no older than generation.
func (r *Region) tryView(generation uint64, faults int, f func(mem []byte) error) (done bool, missing []int, result, err error) {
	if !r.viewMu.TryRLock() {
		return false, nil, nil, errWindowBusy
	}
	defer r.viewMu.RUnlock()
	w := r.view
	if w == nil || w.generation < generation || faults == 0 && w.faults > maxViewFaults {
		return false, nil, nil, nil
	}
	switch fault, result := w.run(f); {
	case fault == noFault:
		return true, nil, result, nil
	case w.pages[fault] != nil:
		return false, nil, nil, writeFault(fault)
	default:
		return false, w.missing(r.cache, fault, faults), nil, nil
	}
}

// maxViewFaults is after how many faults the next View starts with an empty window. The kernel limits
// the ranges with different protections in a process, by default to 65,530 on Linux.
const maxViewFaults = 4096

// refreshView brings the shared window up to date with the cache, and adds pages to it.
func (r *Region) refreshView(add []int) error {
	if !r.viewMu.TryLock() {
		return errWindowBusy
	}
	defer r.viewMu.Unlock()
	s, generation, err := r.cache.takeChanges(add)
	if err != nil {
		return err
	}
	if r.view == nil || r.view.epoch != s.epoch || len(add) == 0 && r.view.faults > maxViewFaults {
		if err := r.dropView(); err != nil {
			return err
		}
		if r.view, err = r.newWindow(ReadOnly); err != nil {
			return err
		}
	}
	w := r.view
	if slices.ContainsFunc(add, func(n int) bool { return s.pages[n] == nil }) {
		add = nil // the cache was emptied meanwhile, so the function faults again
	}
	maps.DeleteFunc(s.pages, func(n int, _ *page) bool {
		_, added := slices.BinarySearch(add, n)
		return !added && w.pages[n] == nil
	})
	if err := w.fill(s.pages); err != nil {
		r.dropView() // it has missed changes
		return err
	}
	w.epoch, w.generation, w.faults = s.epoch, generation, w.faults+min(len(add), 1)
	return nil
}

func (r *Region) dropView() error {
	w := r.view
	if w == nil {
		return nil
	}
	r.view = nil
	return release(w.mem)
}
