package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab/exercise"
	"weensydb/trace"
)

// exerciseArguments are those of lab exercise and lab grade.
type exerciseArguments struct {
	Name string `arg:"" name:"NAME" words:"lamport,ricart-agrawala,bully,two-phase-commit,rpc,paxos" help:"Exercise: lamport, ricart-agrawala, bully, two-phase-commit, rpc or paxos."`
	Dir  string `arg:"" name:"DIR" help:"Directory of the solution."`
}

func (a exerciseArguments) find() (exercise.Exercise, error) {
	return named("exercise", a.Name, exercise.All(), func(e exercise.Exercise) string { return e.Name })
}

type labExerciseCommand struct {
	exerciseArguments
	Language string `env:"-" enum:"go,python" default:"go" placeholder:"LANGUAGE" help:"Language of the skeleton: go or python."`
}

func (*labExerciseCommand) Help() string {
	return `DIR must be new or empty. Its README.md states the task, and how to solve it in another language.

  weensydb lab exercise lamport clock --language python
  weensydb lab grade lamport clock

See docs/lab-writing.md.`
}

func (c *labExerciseCommand) Run(s *session.Session) error {
	e, err := c.find()
	if err != nil {
		return err
	}
	file, err := e.WriteSkeleton(c.Dir, c.Language)
	if err != nil {
		return exit.Refused("%s: %w", textio.Name(c.Dir), err)
	}
	return s.Say(fmt.Sprintf("Read %s, complete %s, and run:\n  %s", textio.Line(filepath.Join(c.Dir, "README.md")), textio.Line(file),
		textio.Line(textio.ShellJoin("weensydb", "lab", "grade", c.Name, c.Dir))), nil)
}

type labGradeCommand struct {
	exerciseArguments
	Command      []string      `arg:"" optional:"" name:"COMMAND" help:"After '--', the program to run in DIR. Default: solution.go or solution.py."`
	Runs         int           `env:"-" default:"1000" placeholder:"N" help:"Number of runs in each stage. A stage with a long outage has N/20, but at least 50."`
	ReplyTimeout time.Duration `env:"-" default:"10s" placeholder:"DURATION" help:"How long the solution may take for one event. Its start may take three times as long."`
	TimeLimit    time.Duration `env:"-" default:"5m" placeholder:"DURATION" help:"How long all stages may take together."`
	JSON         bool          `env:"-" name:"json" help:"Print the result as a JSON object."`
}

func (*labGradeCommand) Help() string {
	return `Runs the solution in the simulator, in stages with more and more faults. If it fails, the command writes the smallest failing run that it finds to DIR/failure.html, and exits with code 1.

The solution runs with your permissions. Grade other people's code in a container.`
}

// grade is the output of lab grade --json.
type grade struct {
	Verdict exercise.Verdict `json:"verdict"`
	Reason  string           `json:"reason"`
	Cause   string           `json:"cause,omitempty"`
	Stages  []exercise.Stage `json:"stages"`
	Stderr  string           `json:"stderr,omitempty"`
	Page    string           `json:"page,omitempty"`
}

func (c *labGradeCommand) Run(s *session.Session) error {
	e, err := c.find()
	if err != nil {
		return err
	}
	if c.Runs < 1 || c.ReplyTimeout <= 0 || c.TimeLimit <= 0 {
		return exit.Misused("--runs, --reply-timeout and --time-limit must be greater than 0")
	}
	if info, err := os.Stat(c.Dir); err != nil || !info.IsDir() {
		return exit.Misused("%s is not a directory; 'weensydb lab exercise' creates one", textio.Name(c.Dir))
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	stages := []exercise.Stage{}
	runs := 0
	problem, err := c.grade(ctx, &e, func(stage exercise.Stage) {
		runs += stage.Runs
		if stages = append(stages, stage); !c.JSON && ctx.Err() == nil {
			fmt.Fprintf(s.Stdout, "%-8s %s\n", stage.Result, stage.Name)
		}
	})
	if ctx.Err() != nil {
		return exit.Refused("interrupted")
	} else if err != nil {
		return exit.Misused("%s: %w", textio.Name(c.Dir), err)
	}
	if problem == nil {
		return c.report(s, stages, &exercise.Problem{Verdict: "green", Reason: "all invariants hold in " + number(runs) + " runs"})
	}
	if err := c.report(s, stages, problem); err != nil {
		return err
	}
	return &exit.Failure{Code: exit.CodeRefused}
}

func (c *labGradeCommand) grade(ctx context.Context, e *exercise.Exercise, report func(exercise.Stage)) (problem *exercise.Problem, err error) {
	program := exercise.Program{Dir: c.Dir, Command: c.Command}
	if len(c.Command) == 0 {
		scratch, err := os.MkdirTemp("", "weensydb-grade")
		if err != nil {
			return nil, err
		}
		defer os.RemoveAll(scratch)
		if program, problem, err = exercise.Build(ctx, c.Dir, scratch); problem != nil || err != nil {
			return problem, err
		}
	}
	program.Timeout = c.ReplyTimeout
	ctx, cancel := context.WithTimeout(ctx, c.TimeLimit)
	defer cancel()
	return e.Grade(ctx, program, c.Runs, report), nil
}

// report prints the verdict, and replaces the page of the previous attempt.
func (c *labGradeCommand) report(s *session.Session, stages []exercise.Stage, p *exercise.Problem) error {
	page := filepath.Join(c.Dir, "failure.html")
	os.Remove(page)
	if p.Run == nil {
		page = ""
	} else if err := writePage(page, *p.Run); err != nil {
		page = ""
		s.Report(err)
	}
	if c.JSON {
		return json.NewEncoder(textio.JSONWriter{Writer: s.Stdout}).Encode(grade{p.Verdict, p.Reason, p.Cause, stages, p.Stderr, page})
	}
	var b strings.Builder
	section := func(title, text string) {
		if text = strings.TrimRight(text, "\n"); text != "" {
			fmt.Fprintf(&b, "%s:\n  %s\n", title, strings.ReplaceAll(text, "\n", "\n  "))
		}
	}
	section("Standard error", strings.ReplaceAll(p.Stderr, "\r\n", "\n"))
	section("Event", textio.Excerpt(p.Event, 1000))
	if p.Run != nil {
		section("Faults", p.Run.Script)
	}
	section("Likely cause", p.Cause)
	section("Smallest failing run, for a browser", page)
	return s.Say(textio.Lines(b.String()+p.String()), nil)
}

func writePage(name string, run trace.Trace) error {
	file, err := files.CreateFile(name, true)
	if err != nil {
		return err
	}
	return file.Finish(trace.WriteHTML(file, run))
}
