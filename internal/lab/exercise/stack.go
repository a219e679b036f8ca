package exercise

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

// A stackDump is a language's way to show where a program is.
// Windows has no signals, so a hang names no line there.
type stackDump struct {
	signal   syscall.Signal // makes the program print its stack and exit
	heading  string         // begins the dump
	deadlock string         // begins the dump of a runtime that has itself found the program blocked; may be empty
	frame    string         // a regular expression for a frame's file and line; the innermost is first
	env      []string       // added to the program's environment
}

// goDump cannot show a goroutine that is running on another thread than the one that gets the signal.
// So node.go stays on the main thread, and no pending signal for preemption may divert SIGQUIT from it.
func goDump() *stackDump {
	return &stackDump{
		signal:   syscall.SIGQUIT,
		heading:  "SIGQUIT: quit",
		deadlock: "fatal error: all goroutines are asleep",
		frame:    `(?m)^main\..*\n\t(.+):(\d+)`,
		env:      []string{"GODEBUG=asyncpreemptoff=1"},
	}
}

func pythonDump() *stackDump {
	return &stackDump{
		signal:  syscall.SIGTERM,
		heading: "Stack (most recent call first)",
		frame:   `(?m)^  File "(.+)", line (\d+) in `,
	}
}

// pythonLauncher runs solution.py, with a handler for the signal of pythonDump.
const pythonLauncher = `import faulthandler; faulthandler.register(15, all_threads=False, chain=True); __file__ = "solution.py"
exec(compile(open(__file__, "rb").read(), __file__, "exec"))`

// showsDeadlock reports whether a program has ended because it was blocked forever.
func (d *stackDump) showsDeadlock(stderr string) bool {
	return d != nil && d.deadlock != "" && strings.Contains(stderr, d.deadlock)
}

// split separates the dump from what the program printed before it. It returns the innermost line of
// the student's code in dir, such as "solution.go:12", or nothing.
func (d *stackDump) split(stderr, dir string) (printed, line string) {
	start := strings.LastIndex(stderr, d.heading)
	if d.showsDeadlock(stderr) {
		start = strings.LastIndex(stderr, d.deadlock)
	}
	if start < 0 {
		return stderr, ""
	}
	for _, frame := range regexp.MustCompile(d.frame).FindAllStringSubmatch(stderr[start:], -1) {
		if isStudentFile(frame[1], dir) {
			return stderr[:start], filepath.Base(frame[1]) + ":" + frame[2]
		}
	}
	return stderr[:start], ""
}

func isStudentFile(path, dir string) bool {
	name := filepath.Base(path)
	own, err := os.Stat(filepath.Join(dir, name))
	if err != nil || name == "node.go" || name == "node.py" {
		return false
	}
	named, err := os.Stat(path)
	return err != nil || !filepath.IsAbs(path) || os.SameFile(own, named) // a library may have a file of that name
}
