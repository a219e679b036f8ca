package setup

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weensydb/internal/cli/exit"
)

const descriptionName = "cluster.toml"

// A plan is the result of a description. Making one changes nothing.
type plan struct {
	*description
	dir     string
	now     time.Time
	secrets *secrets
	record  *record
	bundles []*bundle // by machine
	out     *bundleDir
}

func describedIn(dir string) (*description, error) {
	if info, err := os.Stat(dir); err == nil && !info.IsDir() {
		return nil, exit.Misused("%s is not a directory: name the directory that holds %s", dir, descriptionName)
	}
	return readDescription(filepath.Join(dir, descriptionName))
}

func newPlan(dir string, d *description, now time.Time, o generateOptions) (*plan, error) {
	p := &plan{description: d, dir: dir, now: now, out: &bundleDir{path: filepath.Join(dir, "bundles")}}
	p.secrets = &secrets{dir: filepath.Join(dir, "secrets")}
	if err := p.secrets.load(d, p.out, now, o); err != nil {
		return nil, exit.Misused("%w", err)
	}
	for _, machine := range d.machines() {
		files, err := filesOf(machine, d, p.secrets)
		if err != nil {
			return nil, err
		}
		b := &bundle{Format: proxyFormat, Machine: machine, Generated: now.UTC(), Files: files}
		if b.has(proxyPath) {
			b.Format = socketFormat
		}
		p.bundles = append(p.bundles, b)
	}
	p.record = p.nextRecord()
	if err := errors.Join(p.secrets.saveRecord(p.record), p.secrets.removeUnused()); err != nil {
		return nil, err
	}
	for _, b := range p.bundles {
		b.history = p.record.history
		if err := p.out.update(b); err != nil {
			return nil, err
		}
	}
	return p, p.out.removeOthers(d.machines())
}

// bundleOf returns nil for a machine that the description lacks.
func (p *plan) bundleOf(machine string) *bundle {
	if i := slices.IndexFunc(p.bundles, func(b *bundle) bool { return b.Machine == machine }); i >= 0 {
		return p.bundles[i]
	}
	return nil
}

// A bundleDir is the directory of the bundles, with the changes that bring it up to date.
type bundleDir struct {
	path             string
	changes          []change
	changed, removed []string // machines
}

// update keeps a stored bundle that has the same files, unless it comes from another copy of the description.
func (out *bundleDir) update(b *bundle) error {
	old := out.read(b.Machine)
	if old != nil && slices.Equal(old.Files, b.Files) && b.includes(old.history) {
		return nil
	}
	if old != nil && !b.Generated.After(old.Generated) { // the clock was set back
		b.Generated = old.Generated.Add(time.Nanosecond)
	}
	content, err := b.encode()
	if err != nil {
		return err
	}
	out.changes = append(out.changes, privateFile(filepath.Join(out.path, b.Machine), content))
	out.changed = append(out.changed, b.Machine)
	return nil
}

// removeOthers needs sorted machines.
func (out *bundleDir) removeOthers(machines []string) error {
	entries, err := os.ReadDir(out.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if _, isKept := slices.BinarySearch(machines, e.Name()); !isKept && out.read(e.Name()) != nil {
			out.changes = append(out.changes, removal(filepath.Join(out.path, e.Name())))
			out.removed = append(out.removed, e.Name())
		}
	}
	return nil
}

// read returns the intact bundle of a machine, or nil.
func (out *bundleDir) read(machine string) *bundle {
	content, _, err := readExisting(filepath.Join(out.path, machine))
	if err != nil {
		return nil
	}
	b, err := readBundle(strings.NewReader(content))
	if err != nil || b.Machine != machine {
		return nil
	}
	return b
}
