// Package quotafile reads the quota file of a server, and passes each version to the Tables that follow it.
package quotafile

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/docker/go-units"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/storage/quota"
)

const maxFile = 1 << 20 // bytes

// A File holds the quotas of the last successful load. It is safe for concurrent use. A nil or zero File has
// no quotas, and cannot be reloaded.
type File struct {
	name    string // as given, for messages
	path    string // independent of the working directory
	current atomic.Pointer[contents]

	mu        sync.Mutex // guards followers, and serializes reloads; no request waits for it
	followers []*follower
}

type follower struct{ apply func([]quota.Quota) }

// Load reads a quota file. An error in its text names the line.
func Load(name string) (*File, error) {
	f := &File{name: name, path: disk.Anchor(name)}
	if err := f.Reload(); err != nil {
		return nil, err
	}
	return f, nil
}

// Reload reads the file again, and returns when all followers have its quotas. After an error, nothing has changed.
func (f *File) Reload() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	c, err := read(f.name, f.path)
	if err != nil {
		return err
	}
	f.current.Store(c)
	for _, each := range f.followers {
		each.apply(f.Quotas())
	}
	return nil
}

func read(name, path string) (*contents, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("quota file: %w", err)
	}
	if !info.Mode().IsRegular() { // a pipe could block, and cannot be read again
		return nil, fmt.Errorf("quota file %s is not a regular file", name)
	}
	text, err := textio.ReadFile(path, maxFile)
	if err != nil {
		return nil, fmt.Errorf("quota file %s: %w", name, err)
	}
	if strings.TrimSpace(text) == "" { // it may be half written
		return nil, fmt.Errorf("quota file %s is empty: to set no quotas, write a line that starts with #", name)
	}
	c, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("quota file %s: %w", name, err)
	}
	return c, nil
}

func (f *File) loaded() bool { return f != nil && f.current.Load() != nil }

// Quotas returns a copy of the quotas, sorted by prefix. It does not wait for a reload.
func (f *File) Quotas() []quota.Quota {
	if !f.loaded() {
		return nil
	}
	return slices.Clone(f.current.Load().quotas)
}

// Follow calls apply with the current quotas, and after every reload until stop has returned.
func (f *File) Follow(apply func([]quota.Quota)) (stop func()) {
	if f == nil {
		return func() {}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	added := &follower{apply}
	f.followers = append(f.followers, added)
	apply(f.Quotas())
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.followers = slices.DeleteFunc(f.followers, func(each *follower) bool { return each == added })
	}
}

// Digest identifies the quotas, however the file spells them. It is "" if there are none.
func (f *File) Digest() string { return Digest(f.Quotas()) }

// Digest returns the digest of a File with these quotas, in any order.
func Digest(quotas []quota.Quota) string {
	if len(quotas) == 0 {
		return ""
	}
	h := sha256.New()
	for _, q := range slices.SortedFunc(slices.Values(quotas), byPrefix) {
		fmt.Fprintf(h, "%x %d\n", q.Prefix, q.Size)
	}
	return fmt.Sprintf("%.8x", h.Sum(nil))
}

// Warnings describes probable mistakes. usable is the memory for data in bytes, or 0 if it is unknown.
func (f *File) Warnings(usable int64) []string {
	if !f.loaded() {
		return nil
	}
	c := f.current.Load()
	warnings := slices.Clone(c.warnings)
	if !slices.ContainsFunc(c.quotas, func(q quota.Quota) bool { return q.Prefix == quota.Others }) {
		warnings = append(warnings, "there is no line for *, so names without a quota can fill the memory")
	}
	var sum float64 // an int64 could overflow
	for _, q := range c.quotas {
		sum += float64(q.Size)
	}
	if usable > 0 && sum > float64(usable) {
		const format = "the sizes add up to %s, more than the usable memory of %s, so a prefix may not get its quota"
		warnings = append(warnings, fmt.Sprintf(format, units.BytesSize(sum), units.BytesSize(float64(usable))))
	}
	for i, warning := range warnings {
		warnings[i] = "quota file " + f.name + ": " + warning
	}
	return warnings
}
