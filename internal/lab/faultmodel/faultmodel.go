// Package faultmodel tells which kinds of fault belong to the failure model of a scenario's topic.
//
// A scenario's own sim.Model is narrower: it has only the faults under which its declared outcome
// holds. A topic's model has every kind of fault that one of its scenarios injects.
package faultmodel

import (
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/lab"
	"weensydb/internal/lab/threads"
	"weensydb/sim"
)

// Model is the failure model of a topic.
type Model struct {
	Faults  []sim.Verb `json:"faults"`
	Threads bool       `json:"threads,omitempty"` // a delay stands for the preemption of a thread
}

// Of returns the failure model of a scenario's topic.
func Of(s *lab.Scenario) Model {
	has := map[sim.Verb]bool{}
	for _, other := range s.Protocol.Scenarios {
		for _, verb := range verbs(other.World.Faults) {
			has[verb] = true
		}
		script, _ := other.World.Parse(other.Faults) // the tests of package lab parse it
		for _, f := range script {
			has[f.Do] = true
		}
	}
	for _, verb := range declaredOnly(s.Protocol.Name) {
		has[verb] = true
	}
	// A cut loses the messages of a link, and a clog delays them.
	has[sim.Cut] = has[sim.Cut] || has[sim.Lose]
	has[sim.Clog] = has[sim.Clog] || has[sim.Delay]

	all := []sim.Verb{sim.Lose, sim.Delay, sim.Repeat, sim.Crash, sim.Pause, sim.Cut, sim.Clog, sim.Drift, sim.Lie}
	_, isThreads := threads.Examples[s.Name]
	return Model{slices.DeleteFunc(all, func(verb sim.Verb) bool { return !has[verb] }), isThreads}
}

// verbs returns the kinds of fault that random runs draw from a sim.Model.
func verbs(m sim.Model) (all []sim.Verb) {
	add := func(verb sim.Verb, possible bool) {
		if possible {
			all = append(all, verb)
		}
	}
	add(sim.Lose, m.Loss > 0)
	add(sim.Delay, m.Delay > 0)
	add(sim.Repeat, m.Repeat > 0)
	add(sim.Crash, m.Crashes > 0 || m.Deaths > 0)
	add(sim.Pause, m.Pauses > 0)
	add(sim.Cut, m.Cuts > 0)
	add(sim.Clog, m.Clogs > 0)
	add(sim.Drift, m.Drift > 0)
	add(sim.Lie, m.Lies > 0)
	return all
}

// declaredOnly returns the faults that a topic's facts declare, but that none of its scenarios injects.
func declaredOnly(topic string) []sim.Verb {
	switch topic {
	case "fences":
		return []sim.Verb{sim.Lose, sim.Delay, sim.Repeat, sim.Crash, sim.Drift}
	case "raft", "shards":
		return []sim.Verb{sim.Delay, sim.Repeat, sim.Drift}
	}
	return nil
}

// Check returns an error if a fault is outside the model.
func (m Model) Check(f sim.Fault) error {
	preempts := m.Threads && f.Do == sim.Pause && f.From != "memory" && f.For > 0
	if preempts || slices.Contains(m.Faults, f.Do) {
		return nil
	}
	return fmt.Errorf("outside the failure model of this topic, which has %v", m)
}

// String lists the kinds of fault.
func (m Model) String() string {
	switch {
	case m.Threads:
		return "only preemption (delay)"
	case len(m.Faults) == 0:
		return "no faults"
	}
	names := make([]string, len(m.Faults))
	for i, verb := range m.Faults {
		names[i] = string(verb)
	}
	return "only " + strings.Join(names, ", ")
}
