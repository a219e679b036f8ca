//go:build integration

package repository

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/lab/course"
	"weensydb/internal/testutil"
)

var update = flag.Bool("update", false, "write the recordings of the lessons")

// quotedCommand matches a command in a lesson or in the topic table.
var quotedCommand = regexp.MustCompile("`(?:weensydb )?((?:lab|go run) [^`]+)`")

// courseCommands maps each command of the lessons, the glossary and the topic tables to the lessons
// whose answer it shows.
func courseCommands() map[string][]*course.Lesson {
	commands := map[string][]*course.Lesson{}
	add := func(command string, lessons ...*course.Lesson) {
		command = strings.TrimPrefix(command, "weensydb ")
		commands[command] = append(commands[command], lessons...)
	}
	text := topicTable()
	_, readmeTable, _ := strings.Cut(section(string(mustRead(repository, "README.md")), "The course"), "|")
	text += readmeTable
	for _, l := range course.Lessons() {
		add(l.Command, l)
		if l.Exercise != "" {
			add("lab exercise " + l.Exercise + " DIR")
		}
		text += l.Explanation
	}
	for _, term := range course.Terms() {
		add(term.Command)
	}
	for _, quoted := range quotedCommand.FindAllStringSubmatch(text, -1) {
		add(quoted[1])
	}
	return commands
}

// checkAnswer requires that a lesson's output shows the right choice, and no other.
func checkAnswer(choices []course.Choice, output string) (faults []string) {
	for _, c := range choices {
		n := len(course.Pattern(c.Shows).FindAllString(output, -1))
		if shown := n > 0 && (c.Times == 0 || c.Times == n); shown != c.Right {
			faults = append(faults, fmt.Sprintf("%q has right = %t, but the output has %q %d times", c.Text, c.Right, c.Shows, n))
		}
	}
	return faults
}

// TestCourse runs every command outside the repository.
func TestCourse(t *testing.T) {
	t.Parallel()
	for command, lessons := range courseCommands() {
		t.Run(command, func(t *testing.T) {
			if (strings.HasPrefix(command, "lab sockets") || command == "lab fork") && runtime.GOOS != "linux" {
				t.Skip("the lessons describe the system calls of Linux")
			}
			args := strings.Fields(command)
			cmd := programCommand(t, args...)
			cmd.Dir = t.TempDir()
			if args[0] == "go" {
				cmd = exec.CommandContext(t.Context(), "go", args[1:]...)
			}
			output, err := cmd.CombinedOutput()
			if err != nil || len(output) == 0 {
				t.Fatalf("%v: %s", err, output)
			}
			for _, l := range lessons {
				for _, fault := range checkAnswer(l.Choices, string(output)) {
					t.Errorf("lesson %s: %s. It ends with:\n%s", l.ID, fault, output[max(0, len(output)-500):])
				}
				if l.Scenario == "" {
					checkRecording(t, l, string(output))
				}
			}
		})
	}
}

// checkRecording requires that the real output of a lesson's command has its steps, and that its
// recording shows the same answer.
func checkRecording(t *testing.T, l *course.Lesson, output string) {
	if _, err := l.Locate(strings.Split(output, "\n")); err != nil {
		t.Errorf("%v:\n%s", err, output)
	}
	if *update {
		testutil.Must(t, os.WriteFile("internal/lab/course/recordings/"+l.ID+".txt", []byte(output), 0o666))
		return
	}
	recording, err := l.Recording()
	if faults := checkAnswer(l.Choices, recording); err != nil || len(faults) > 0 {
		t.Errorf("the recording of lesson %s is out of date; run this test with -update: %v %q", l.ID, err, faults)
	}
}

func TestCourseCatches(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"counter", "last-seat", "subnets"} {
		l := course.FindLesson(id)
		output := runProgram(t, strings.Fields(l.Command)[1:]...)
		for i := range l.Choices {
			flipped := slices.Clone(l.Choices)
			flipped[i].Right = !flipped[i].Right
			wantFault(t, checkAnswer(flipped, output), flipped[i].Text)
		}
	}
}
