package sim

import (
	"maps"

	"weensydb/internal/base/sparse"
)

// Content returns what a program sees of a file, or nil if it is not there. It is
// a copy.
func (d *Disk) Content(name string) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.names[name]; n != nil {
		return n.seen.Bytes()
	}
	return nil
}

// Stable returns what is stable of a file that a program sees, whether its name
// is or not. It is a copy.
func (d *Disk) Stable(name string) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n := d.names[name]; n != nil {
		return n.stable.Bytes()
	}
	return nil
}

// SetContent makes b the content of a file, seen and stable, as damage does that
// nobody notices.
func (d *Disk) SetContent(name string, b []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.names[name]
	if n == nil {
		n = newInode()
		d.names[name], d.stable[name] = n, n
	}
	content := sparse.Of(b)
	n.seen, n.stable, n.writes = content.Clone(), content.Clone(), nil
}

// Restore replaces the contents of d by new files with the contents that a program sees on from, as a
// copying tool would.
func (d *Disk) Restore(from *Disk) {
	copies := map[string]*inode{}
	from.mu.Lock()
	for name, original := range from.names {
		n := newInode()
		n.seen, n.stable = original.seen.Clone(), original.seen.Clone()
		copies[name] = n
	}
	from.mu.Unlock()
	d.mu.Lock()
	defer d.mu.Unlock()
	d.names, d.stable, d.changes = copies, maps.Clone(copies), nil
}

// Lose makes a file vanish, as damage does.
func (d *Disk) Lose(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.names, name)
	delete(d.stable, name)
}
