package peer

import (
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/machine"
)

type keygenCommand struct {
	Peers peerList `required:"" placeholder:"ID=ADDR,..." help:"The peers to make keys for. ADDR is host:port, udp:host:port or unix:/path."`
	Dir   string   `env:"-" placeholder:"DIR" default:"." help:"Directory for the new files."`
}

// Help returns the detailed help text.
func (*keygenCommand) Help() string {
	return `Writes a private key ID.key for each peer, readable only by its owner, and the public file group.txt, which every peer needs. It never overwrites a file.

Whoever runs this for all peers can impersonate them. If the peers do not trust each other, let each run it for itself, and concatenate their group files.`
}

// A newFile is a file that keygen is about to write.
type newFile struct {
	name, text string
	mode       fs.FileMode
}

// Run executes the command.
func (c *keygenCommand) Run(s *session.Session) error {
	var group []member
	var files []newFile
	public := newFile{filepath.Join(c.Dir, "group.txt"), "# Peers of 'weensydb peer agree': ID, address, public key\n", 0o644}
	for _, id := range slices.SortedFunc(maps.Keys(c.Peers), compareIDs) {
		seed := make([]byte, ed25519.SeedSize)
		rand.Read(seed)
		key, err := newPrivateKey(seed)
		if err != nil {
			return err
		}
		m := member{machine.NodeID(id), c.Peers[id], key.public()}
		if err := m.check(group); err != nil {
			return exit.Misused("--peers: %w", err)
		}
		group, public.text = append(group, m), public.text+m.text()
		files = append(files, newFile{filepath.Join(c.Dir, id+".key"), key.text(), 0o600})
	}
	if len(group) == 0 {
		return exit.Misused("--peers: no peer is listed")
	}
	files = append(files, public)
	if err := createAll(c.Dir, files); errors.Is(err, fs.ErrExist) {
		return exit.Misused("%w; keys are never overwritten, so use another --dir", err)
	} else if err != nil {
		return exit.Refused("%w", err)
	}
	for _, f := range files {
		fmt.Fprintln(s.Stdout, "wrote", textio.Line(f.name))
	}
	if len(group) < minMembers {
		fmt.Fprintf(s.Stderr, "A group needs at least %d peers: append the group files of the others.\n", minMembers)
	}
	return nil
}

// createAll creates all files, or none.
func createAll(dir string, files []newFile) (err error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	for _, f := range files {
		var file *os.File
		if file, err = os.OpenFile(f.name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode); err != nil {
			return err
		}
		defer func() {
			if err != nil {
				os.Remove(f.name)
			}
		}()
		_, err = file.WriteString(f.text)
		if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
			return err
		}
	}
	return disk.SyncDir(dir)
}
