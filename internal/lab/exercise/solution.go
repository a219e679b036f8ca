package exercise

import (
	"context"
	"slices"
)

const (
	maxRemembered = 32 << 20 // bytes of events and replies
	maxRechecked  = 2000     // events of a stage that are sent again to a new process
	maxProblems   = 20       // each of which costs a new process
)

// A solution answers events, from memory or by asking the student's program.
type solution struct {
	ctx      context.Context
	exercise *Exercise
	program  Program
	process  *process // nil until it is needed

	answers  map[input]answer
	events   []input // those with a reply, in the order of their first use
	size     int
	problems int
	runSize  int // bytes of the replies in the current run, remembered or not
}

type answer struct {
	reply
	size    int // bytes of its line
	problem *Problem
}

// unasked stands for the answer of a program that has failed too often to be started again.
var unasked = &Problem{Verdict: Crashes, Reason: "the program failed repeatedly"}

func (s *solution) answer(event input) answer {
	if a, ok := s.answers[event]; ok {
		return a
	}
	if s.problems >= maxProblems {
		return answer{problem: unasked}
	}
	a := s.ask(event)
	if a.problem == nil {
		if s.size > maxRemembered {
			return a
		}
		s.events = append(s.events, event)
	}
	s.answers[event] = a
	return a
}

func (s *solution) ask(in input) (a answer) {
	event := s.exercise.encode(in)
	if s.process == nil {
		var err error
		if s.process, err = s.program.start(s.ctx); err != nil {
			s.problems = maxProblems
			return answer{problem: problem(DoesNotStart, "%v", err)}
		}
	}
	var line []byte
	if line, a.problem = s.process.exchange(event); a.problem == nil {
		a.size = len(line)
		s.size += len(event) + len(line)
		a.reply, a.problem = s.exercise.parseReply(line, s.process.events)
	}
	if a.problem != nil {
		a.problem.Event, a.problem.Stderr = event, s.stop()
		s.problems++
		switch a.problem.Verdict {
		case Hangs:
			s.problems = maxProblems
		case DoesNotStart:
			s.problems, a.problem.Event = maxProblems, ""
		}
	}
	return a
}

// isRunTooLarge must be called after each step, with the number of steps in the run so far.
func (s *solution) isRunTooLarge(steps int) bool {
	if steps == 1 {
		s.runSize = 0
	}
	return s.runSize > maxRunSize
}

// stop ends the process if there is one, and returns the end of its standard error.
func (s *solution) stop() (stderr string) {
	if s.process != nil {
		stderr, s.process = s.process.stop(), nil
	}
	return stderr
}

// reset forgets all answers.
func (s *solution) reset() {
	s.stop()
	s.answers, s.events, s.size, s.problems = map[input]answer{}, nil, 0, 0
}

// checkDeterminism sends events again, to a new process and in reverse order. That exposes clocks,
// random numbers, and variables outside the state.
func (s *solution) checkDeterminism() *Problem {
	s.stop()
	stride := 1 + len(s.events)/maxRechecked
	for i, event := range slices.Backward(s.events) {
		if i%stride != 0 {
			continue
		}
		again := s.ask(event)
		first, second := s.answers[event].canonical(), again.canonical()
		if again.problem != nil {
			second = again.problem.String()
		}
		if first != second {
			p := problem(NotDeterministic, "one event got two replies; %s\n  first:  %.500s\n  second: %.500s", determinismHint, first, second)
			p.Event = s.exercise.encode(event)
			return p
		}
	}
	return nil
}

const determinismHint = "use no clock, random numbers of your own, unordered iteration or variables outside the state"
