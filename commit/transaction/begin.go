package transaction

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/protocols/commit"
	"weensydb/machine"
)

// begin starts a transaction, once there is a slot for it and room in the log.
func (m *Manager) begin(ctx context.Context, branches []Branch) (*run, error) {
	workers, err := m.workers(branches)
	if err != nil {
		return nil, err
	}
	if m.life.Err() != nil {
		return nil, ErrClosed
	}
	select {
	case m.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("%d transactions are in progress: %w", cap(m.slots), context.Cause(ctx))
	case <-m.life.Done():
		return nil, ErrClosed
	}
	id, room, err := m.decisions.begin(ctx, workers)
	if err != nil {
		<-m.slots
		return nil, err
	}
	r := m.newRun(ctx, id, room)
	r.queue(workers, branches)
	if !m.start(r, machine.Event{Recovered: [][]byte{}}, machine.Event{Cmd: commit.Begin{Workers: workers}}) {
		r.cancel()
		return nil, ErrClosed
	}
	return r, nil
}

// queue adds the branches, which prepare in the order of workers.
func (r *run) queue(workers []machine.NodeID, branches []Branch) {
	for _, b := range branches {
		r.add(machine.NodeID(b.Resource), b.Prepare)
	}
	for i, w := range workers[1:] {
		r.branches[workers[i]].next = r.branches[w]
	}
	r.branches[workers[0]].turn <- true
	r.preparing.Add(len(branches))
}

// workers returns the names of the resources in their order, if they are known and
// different.
func (m *Manager) workers(branches []Branch) ([]machine.NodeID, error) {
	var workers []machine.NodeID
	for _, b := range branches {
		name := machine.NodeID(b.Resource)
		if m.config.Resources[b.Resource] == nil {
			return nil, fmt.Errorf("there is no resource %q", name)
		}
		if slices.Contains(workers, name) {
			return nil, fmt.Errorf("two branches for resource %q", name)
		}
		workers = append(workers, name)
	}
	if workers == nil {
		return nil, errors.New("there are no branches")
	}
	slices.Sort(workers)
	return workers, nil
}

// recover returns the run of a transaction that an earlier Manager has committed.
func (m *Manager) recover(id string, decision []byte) (*run, error) {
	var known commit.CoordinatorState
	if err := json.Unmarshal(decision, &known); err != nil {
		return nil, fmt.Errorf("transaction %s: %w", id, err)
	}
	r := m.newRun(m.life, id, room{})
	for _, w := range known.Workers {
		if m.config.Resources[string(w)] == nil {
			return nil, fmt.Errorf("transaction %s has to be committed by resource %q, which is not among Resources", id, w)
		}
		r.add(w, nil)
	}
	return r, nil
}

// start lets r begin with these events, unless the Manager is closed.
func (m *Manager) start(r *run, first ...machine.Event) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	m.live[r.id] = true
	for _, b := range r.branches {
		r.serving.Go(func() { b.serve(r) })
	}
	m.running.Go(func() { r.loop(first) })
	return true
}

// forget ends a transaction of which nothing is left to do, but perhaps at a resource
// that did not hear of its Abort.
func (m *Manager) forget(r *run) {
	m.decisions.forget(r.id)
	m.handOver(r)
}

// handOver leaves what remains of a transaction to the resolvers.
func (m *Manager) handOver(r *run) {
	m.mu.Lock()
	delete(m.live, r.id)
	m.mu.Unlock()
	<-m.slots
	for name, b := range r.branches {
		if b.left {
			m.resolvers[string(name)].look()
		}
	}
	if j, local := m.decisions.(*journal); local && j.long() {
		if err := j.cut(); err != nil {
			m.config.Logger.Warn("cannot truncate the transaction log", "error", err)
		}
	}
}
