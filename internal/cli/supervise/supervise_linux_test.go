package supervise

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/pty"
)

// TestMain lets scripts run a shell command under a supervisor, as: $supervise SCRIPT.
func TestMain(m *testing.M) {
	if os.Getenv("supervise") != "" {
		cmd := exec.Command("sh", "-c", os.Args[1])
		cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
		status, err := New(time.Hour).Run(context.Background(), cmd)
		if err != nil {
			panic(err)
		}
		status.Raise()
		syscall.Exit(status.Code) // os.Exit takes a second under the race detector
	}
	self, _ := os.Executable()
	os.Setenv("supervise", self)
	for _, sig := range ignored { // children must not inherit them from a test run under nohup
		signal.Notify(make(chan os.Signal, 1), sig)
	}
	ignored = nil
	unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) // be an init that never reaps orphans
	os.Exit(m.Run())
}

// A script is a supervisor process whose command has printed "ready".
type script struct {
	*exec.Cmd
	t   *testing.T
	out *bufio.Reader
}

func outputOf(t *testing.T, cmd *exec.Cmd) (*bufio.Reader, io.Closer) {
	r, w := testutil.Pipe(t)
	r.SetReadDeadline(time.Now().Add(testutil.Timeout))
	cmd.Stdout = w
	return bufio.NewReader(r), w
}

func startScript(t *testing.T, setup, text string) *script {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "sh", "-c", setup+"\n"+`exec "$supervise" "$0"`, text)
	cmd.Dir, cmd.SysProcAttr = t.TempDir(), &syscall.SysProcAttr{Setpgid: true}
	out, w := outputOf(t, cmd)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	w.Close()
	t.Cleanup(func() { cmd.Wait() })
	s := &script{cmd, t, out}
	s.expect("ready")
	return s
}

func (s *script) expect(want string) {
	s.t.Helper()
	if line, err := s.out.ReadString('\n'); line != want+"\n" {
		s.t.Fatalf("got %q (%v), want %q", line, err, want)
	}
}

const idle = `echo ready; while :; do sleep 0.01; done`

func TestRelaysSignals(t *testing.T) {
	signals := []syscall.Signal{
		unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGTERM, unix.SIGUSR1, unix.SIGUSR2, unix.SIGALRM,
		unix.SIGWINCH, unix.SIGABRT, unix.SIGSEGV, unix.SIGSYS, unix.SIGXCPU, unix.SIGPWR, 40, 64,
	}
	traps := ""
	for _, sig := range signals {
		traps += fmt.Sprintf("trap 'echo %d' %[1]d; ", sig)
	}
	s := startScript(t, "ulimit -c 0", traps+idle)
	for _, sig := range signals {
		s.Process.Signal(sig)
		s.expect(fmt.Sprint(int(sig)))
	}
}

func TestWaitStatus(t *testing.T) {
	for text, want := range map[string]string{
		"exit 130": "exit status 130", "kill -INT $$": "signal: interrupt", "kill -SEGV $$": "signal: segmentation fault", "kill -PIPE $$": "signal: broken pipe",
	} {
		if err := startScript(t, "ulimit -c 0", "echo ready; "+text).Wait(); fmt.Sprint(err) != want {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func TestInheritedDispositions(t *testing.T) {
	setups := []string{":", "trap '' HUP", "trap '' INT QUIT", "trap '' TSTP TTOU"}
	if seesAllDispositions {
		setups = append(setups, "trap '' PIPE TERM USR1 QUIT")
	}
	const show = "exec grep SigIgn /proc/self/status"
	for _, setup := range setups {
		want, err := exec.Command("sh", "-c", setup+"; "+show).Output()
		if err != nil {
			t.Fatal(err)
		}
		startScript(t, setup, "echo ready; "+show).expect(strings.TrimSpace(string(want)))
	}
}

func TestAllSignalsIgnored(t *testing.T) {
	setup := "trap ''"
	for _, sig := range catchable {
		setup += fmt.Sprintf(" %d", sig)
	}
	startScript(t, setup, "echo ready; kill -HUP $$; echo alive").expect("alive")
}

func TestWaitsForWorkers(t *testing.T) {
	const worker = `sh -c 'trap "sleep 0.2; : >finished; exit" TERM; ` + idle + `'`
	for _, text := range []string{worker + "; :", worker + " &", "setsid " + worker + "; :"} {
		s := startScript(t, "", text)
		s.Process.Signal(unix.SIGTERM)
		s.Wait()
		if _, err := os.Stat(filepath.Join(s.Dir, "finished")); err != nil || s.ProcessState.String() == "signal: killed" {
			t.Errorf("%s: %v, %v", text, s.ProcessState, err)
		}
	}
}

func TestKilledSupervisorKillsGroup(t *testing.T) {
	s := startScript(t, "", "trap 'echo supervised' USR1; sleep 60 & "+idle)
	s.Process.Signal(unix.SIGUSR1)
	s.expect("supervised")
	s.Process.Kill()
	if _, err := io.ReadAll(s.out); err != nil {
		t.Errorf("a worker still has the output open: %v", err)
	}
}

func TestLeaseEnd(t *testing.T) {
	for _, text := range []string{
		`sh -c 'trap "" TERM; sleep 60 & echo ready; wait'; :`,
		`setsid sh -c 'trap "" TERM; sleep 60 & echo ready; wait'; :`,
		`trap 'sleep 60' TERM; sleep 60 & echo ready; wait; :`,
		`trap '' TERM; sleep 60 & echo ready`,
		`echo ready; kill -STOP $$`,
	} {
		cmd := exec.Command("sh", "-c", text)
		out, w := outputOf(t, cmd)
		lease, end := context.WithCancel(t.Context())
		go func() {
			s := New(50 * time.Millisecond)
			s.Run(lease, cmd)
			s.Close()
			w.Close()
		}()
		_, started := out.ReadString('\n')
		end()
		if _, err := io.ReadAll(out); err != nil || started != nil {
			t.Errorf("%s: start: %v; end: %v", text, started, err)
		}
	}
}

func TestCommandIsKilledBeforeTheDeadline(t *testing.T) {
	s := New(time.Hour)
	defer s.Close()
	for _, left := range []time.Duration{100 * time.Millisecond, -time.Second} {
		cmd := exec.Command("sh", "-c", `trap '' TERM; echo ready; exec sleep 3600`)
		out, _ := outputOf(t, cmd)
		lost := make(chan struct{})
		lease, end := Lease(lost, func() time.Time { return time.Now().Add(left) })
		go func() {
			out.ReadString('\n')
			close(lost)
		}()
		if grace := s.graceOf(lease); grace > lateGrace {
			t.Fatalf("with %v left, the command has %v to exit", left, grace)
		}
		if status, err := s.Run(lease, cmd); err != nil || status.Signal != os.Kill {
			t.Errorf("with %v left: %+v, %v", left, status, err)
		}
		end()
	}
}

// TestContext: a reload must not end an election, and SIGTERM must.
func TestContext(t *testing.T) {
	s := New(time.Hour)
	defer s.Close()
	for _, sig := range []string{"HUP", "ALRM", "TERM"} {
		_, err := s.Run(t.Context(), exec.Command("sh", "-c", "trap exit $0; kill -$0 $PPID; "+idle, sig))
		if err != nil || (s.Context().Err() != nil) != (sig == "TERM") {
			t.Errorf("%s: %v, context: %v", sig, err, s.Context().Err())
		}
	}
}

func TestSignalsWhileIdle(t *testing.T) {
	s := New(time.Hour)
	defer s.Close()
	for _, sig := range []os.Signal{unix.SIGUSR1, unix.SIGUSR2, unix.SIGWINCH} {
		if s.interruptOn(sig, idleExitSignals); s.Context().Err() != nil {
			t.Fatalf("%v ended the wait", sig)
		}
	}
	syscall.Kill(os.Getpid(), unix.SIGALRM)
	select {
	case <-s.Context().Done():
	case <-time.After(testutil.Timeout):
		t.Error("SIGALRM did not end the wait")
	}
}

func TestJobControl(t *testing.T) {
	testutil.SoakOnly(t)
	const suspend = `; echo stopped $?; fg >/dev/null; echo status $?`
	t.Setenv("echo", `echo ready; while read x; do echo got $x; done`)
	converse := []string{"", "ready", "a\n", "got a"}
	resume := slices.Concat(converse, []string{"\x1a", "stopped 148", "b\n", "got b", "\x04", "status 0"})
	for name, c := range map[string]struct {
		line  string
		steps []string // pairs of keys and the output that follows
	}{
		"Ctrl-Z":                {`$supervise "$echo"` + suspend, resume},
		"Ctrl-Z in a pipeline":  {`$supervise "$echo" | cat` + suspend, resume},
		"Ctrl-Z in a script":    {`sh -c '$supervise "$echo"; :'` + suspend, resume},
		"Ctrl-Z when nested":    {`$supervise 'exec $supervise "$echo"'` + suspend, resume},
		"Ctrl-Z without shell":  {`set +m; exec $supervise "$echo"`, slices.Concat(converse, []string{"\x1ab\n", "got b"})},
		"background read":       {`$supervise "$echo" & until grep -q ') T' /proc/$!/stat; do sleep 0.01; done; fg`, converse},
		"ignored SIGTTIN":       {`set +m; trap '' TTIN; $supervise "$echo" | cat`, converse},
		"reader below timeout":  {`set +m; $supervise 'exec timeout --foreground 60 sh -c "$echo"'`, converse},
		"terminal is returned":  {`set +m; $supervise 'read x'; read y; echo got $y`, []string{"a\nb\n", "got b"}},
		"Ctrl-C reaches script": {`set +m; trap 'echo trapped' INT; $supervise "$echo"`, slices.Concat(converse, []string{"\x03", "trapped"})},
		"SIGINT from kill":      {`$supervise 'trap "echo trapped; exit" INT; kill -INT $PPID; ` + idle + `'`, []string{"", "trapped"}},
		"pager":                 {`$supervise 'read x; while echo $x; do sleep 0.01; done' | (read x; read y </dev/tty; echo got $x$y)`, []string{"a\nb\n", "got ab"}},
	} {
		t.Run(name, func(t *testing.T) {
			term := pty.Start(t, exec.Command("sh", "-mc", c.line+"; read end"))
			for step := range slices.Chunk(c.steps, 2) {
				term.WriteString(step[0])
				term.Expect(step[1])
			}
		})
	}
}
