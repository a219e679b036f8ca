package lab

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/sim"
	"weensydb/trace"
)

// The bytes of network/set-and-get in each direction.
const (
	sentRequests = "set greeting 0 0 25\r\nhello through every layer\r\nget greeting\r\n"
	sentReplies  = "STORED\r\nVALUE greeting 0 25\r\nhello through every layer\r\nEND\r\n"
)

func pcapOf(t *testing.T, run trace.Trace) []byte {
	t.Helper()
	var file bytes.Buffer
	if err := FormatOf("pcap", "").Write(&file, run); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// dissection is what tshark finds in a capture.
type dissection struct {
	frames   int
	invalid  []string // frames that are malformed or lack a valid checksum
	memcache []string // requests and replies
	streams  [2]string
}

// dissect runs tshark on a file, with checksum validation. It follows the first TCP stream.
func dissect(t *testing.T, pcap []byte, options ...string) (d dissection) {
	t.Helper()
	testutil.NeedTools(t, "tshark")
	dir := t.TempDir()
	file := testutil.TempFile(t, string(pcap))
	args := append([]string{"-n", "-r", file, "-z", "follow,tcp,raw,0", "-T", "fields", "-E", "separator=|"}, options...)
	for _, protocol := range []string{"ip", "tcp", "udp"} {
		args = append(args, "-o", protocol+".check_checksum:TRUE")
	}
	for _, field := range strings.Fields(`ip.checksum.status tcp.checksum.status udp.checksum.status _ws.malformed
		memcache.command memcache.response memcache.key memcache.value`) {
		args = append(args, "-e", field)
	}
	cmd := exec.CommandContext(t.Context(), "tshark", args...)
	cmd.Env = append(os.Environ(), "WIRESHARK_CONFIG_DIR="+dir) // without the user's preferences
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("tshark: %v\n%s", err, &stderr)
	}
	for line := range strings.Lines(string(out)) {
		if fields := strings.Split(strings.TrimSpace(line), "|"); len(fields) == 8 {
			d.frames++
			if status := strings.Join(fields[:4], "|"); status != "1|1||" && status != "1||1|" {
				d.invalid = append(d.invalid, fmt.Sprintf("frame %d: %s", d.frames, status))
			}
			if words := strings.Fields(strings.Join(fields[4:], " ")); len(words) > 0 {
				d.memcache = append(d.memcache, strings.Join(words, " "))
			}
		} else if data, err := hex.DecodeString(strings.TrimSpace(line)); err == nil {
			d.streams[strings.Count(line, "\t")] += string(data) // the server's bytes are indented
		}
	}
	return d
}

func TestWiresharkReadsSetAndGet(t *testing.T) {
	t.Parallel()
	run, _ := lesson(t, scenarioNamed(t, "network/set-and-get"))
	d := dissect(t, pcapOf(t, run))
	frames := 0
	for _, e := range run.Events {
		if e.Node == "server" && e.Message != nil {
			frames++
		}
	}
	if d.frames != frames || len(d.invalid) > 0 {
		t.Errorf("%d of %d frames, invalid: %q", d.frames, frames, d.invalid)
	}
	if want := [2]string{sentRequests, sentReplies}; d.streams != want {
		t.Errorf("the stream is %q, want %q", d.streams, want)
	}
	if want := []string{"set greeting " + databaseValue, "STORED", "get greeting", "greeting " + databaseValue, "END"}; !slices.Equal(d.memcache, want) {
		t.Errorf("the memcache dissector finds %q, want %q", d.memcache, want)
	}
}

// TestWiresharkFollowsRandomFaults reassembles runs with loss, duplication and reordering. The
// memcache dissector is off, because it reports some repeated segments as reassembly errors.
func TestWiresharkFollowsRandomFaults(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	s := scenarioNamed(t, "network/set-and-get").World
	w := sim.NewWorld(s)
	for i := range uint64(testutil.Size(1, 6, 100)) {
		w.Run(*seed + i)
		run, _ := s.Trace(*seed+i, w.Script())
		if d := dissect(t, pcapOf(t, run), "--disable-protocol", "memcache"); len(d.invalid) > 0 || d.streams != [2]string{sentRequests, sentReplies} {
			t.Errorf("seed %d: invalid: %q, stream: %q", *seed+i, d.invalid, d.streams)
		}
	}
}

// TestCaptures checks which lessons have frames, and lets tshark validate them all in one file.
// Those with a noisy cable are left to TestWiresharkCatchesCorruption.
func TestCaptures(t *testing.T) {
	t.Parallel()
	const fileHeader = 24
	var all []byte
	for _, p := range slices.Concat(build(remoteCall), build(networkProtocols...)) {
		frameless := p.Title == remoteCall().Title || p.Title == layering().Title
		for _, s := range p.Scenarios {
			run, _ := lesson(t, &s)
			var file bytes.Buffer
			err := FormatOf("", "run.pcap").Write(&file, run)
			switch empty := frameless || s.Name == "network/fixed-backoff" || s.Name == "network/first-match"; {
			case empty != errors.Is(err, ErrNoFrames) || empty != (file.Len() == 0):
				t.Errorf("%s: %d bytes, %v", s.Name, file.Len(), err)
			case !empty && !slices.Contains(run.Nodes, "cable"):
				all = append(all, file.Bytes()[min(len(all), fileHeader):]...)
			}
		}
	}
	if d := dissect(t, all); d.frames < 1000 || len(d.invalid) > 0 {
		t.Errorf("%d frames, invalid: %q", d.frames, d.invalid)
	}
}

// TestWiresharkCatchesCorruption wants tshark to reject as many frames as the server does.
func TestWiresharkCatchesCorruption(t *testing.T) {
	t.Parallel()
	testutil.SoakOnly(t)
	run, _ := lesson(t, scenarioNamed(t, "network/checksum"))
	dropped := 0
	for _, e := range run.Events {
		if e.Node == "server" && strings.HasSuffix(e.Text, "wrong checksum") {
			dropped++
		}
	}
	if d := dissect(t, pcapOf(t, run)); dropped == 0 || len(d.invalid) != dropped {
		t.Errorf("the server dropped %d packets, and tshark rejects %q", dropped, d.invalid)
	}
}
