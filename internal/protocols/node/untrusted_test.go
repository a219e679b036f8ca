package node

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/storage/wal"
	"weensydb/machine"
	"weensydb/sim"
)

// linkSecrets returns the secrets of one of the nodes 1, 2 and 3.
func linkSecrets(self machine.NodeID) map[machine.NodeID][]byte {
	secrets := map[machine.NodeID][]byte{}
	for _, other := range []machine.NodeID{"1", "2", "3"} {
		if other != self {
			secrets[other] = fmt.Appendf(nil, "the secret of %s and %s", min(self, other), max(self, other))
		}
	}
	return secrets
}

// TestLinkSecrets: node 3 can neither speak for node 1 nor stop node 2. With a shared secret it can.
func TestLinkSecrets(t *testing.T) {
	for _, shared := range []bool{false, true} {
		nodes := addresses(t, "tcp", 3)
		config := func(id machine.NodeID) Config {
			if shared {
				return Config{ID: id, Nodes: nodes, Secret: secret}
			}
			return Config{ID: id, Nodes: nodes, LinkSecrets: linkSecrets(id)}
		}
		a, b, faulty := start(t, config("1")), start(t, config("2")), config("3")
		key, _ := faulty.secret("2")
		for _, f := range []frame{
			{kind: hello, from: party{"1", math.MaxUint64}, to: party{"2", 0}},
			{kind: message, from: party{"1", math.MaxUint64}, to: party{"2", b.life}, number: 1},
			{kind: acknowledge, from: party{"1", a.life}, to: party{"2", b.life}, number: 1},
			{kind: hello, from: party{"3", 1}, to: party{"2", math.MaxUint64}},
		} {
			f.group = b.group
			if _, err := b.open(f.encode(nil, key)); !shared && err == nil {
				t.Errorf("%+v is accepted", f)
			}
		}
		if stopped := b.Life().Err() != nil; stopped != shared {
			t.Errorf("shared secret: %v; node 2 has stopped: %v", shared, stopped)
		}
		if !shared && !exchange(t, a, b, texts(20)) {
			t.Error("the honest nodes are disturbed")
		}
	}
}

func TestLinkSecretsAreValidated(t *testing.T) {
	c := Config{ID: "1", Nodes: map[machine.NodeID]string{"1": "192.0.2.1:1", "2": "192.0.2.2:1"}, LinkSecrets: linkSecrets("1")}
	must(t, c.Validate())
	c.Secret = secret
	delete(c.LinkSecrets, "2")
	if err := fmt.Sprint(c.Validate()); !strings.Contains(err, "node 2 needs a link secret") || !strings.Contains(err, "both") {
		t.Error(err)
	}
}

// FuzzUntrustedFrame: whatever node 3 seals with its own key, or with none, counts only as its own frame.
func FuzzUntrustedFrame(f *testing.F) {
	for _, from := range []machine.NodeID{"1", "2", "3", "4"} {
		whole := frame{kind: message, from: party{from, 1}, to: party{"2", 1}, number: 1, msg: machine.Msg{Kind: "NOTE"}}
		b := whole.encode(nil, nil)
		f.Add(b[:len(b)-len(seal(nil, nil))])
	}
	// It has no context to cancel, so an attempt to stop it would panic.
	n := &Node{config: Config{ID: "2", LinkSecrets: linkSecrets("2")}, life: 1, links: map[machine.NodeID]*link{"1": {}, "3": {}}}
	f.Fuzz(func(t *testing.T, b []byte) {
		for _, key := range [][]byte{nil, linkSecrets("3")["2"]} {
			got, err := n.open(append(bytes.Clone(b), seal(b, key)...))
			if (err == nil || errors.Is(err, errNodes)) && (key == nil || got.from.id != "3") {
				t.Errorf("accepted %+v", got)
			}
		}
	})
}

// TestLargeSnapshot: a state that does not fit in the meta of a snapshot is recovered in order.
func TestLargeSnapshot(t *testing.T) {
	c := Config{disk: sim.NewDisk(1), Logger: slog.New(slog.DiscardHandler)}
	j, err := openJournal(c)
	must(t, err)
	must(t, j.begin(7))
	want := [][]byte{{}}
	for i := range byte(20) {
		want = append(want, bytes.Repeat([]byte{i}, wal.MaxMeta/16))
	}
	must(t, j.cut(want))
	want = append(want, []byte("later"))
	must(t, j.append(machineRecord, want[len(want)-1]))
	must(t, j.close())
	j, err = openJournal(c)
	must(t, err)
	defer j.close()
	if j.life != 7 || j.compacted < wal.MaxMeta || !slices.EqualFunc(j.recovered, want, bytes.Equal) {
		t.Errorf("life %d, %d records, a snapshot of %d bytes", j.life, len(j.recovered), j.compacted)
	}
}
