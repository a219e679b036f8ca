package setup

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/textio"
)

// A bundle holds the files of one machine. It is stored as a tar file that begins with its manifest, which is
// this type as JSON, and ends with the manifest's checksum. A machine keeps the manifest of the installed bundle.
type bundle struct {
	Format    int       `json:"format"`
	Machine   string    `json:"machine"`
	Generated time.Time `json:"generated"` // when the files last changed
	history             // of the description, at that time
	Files     []file    `json:"files"`
}

// The formats of a bundle.
const (
	firstFormat  = 1 // of 0.6.0; it is only read, to replace what it has installed
	proxyFormat  = 2 // with the proxy and further groups
	socketFormat = 3 // with socket units, whose ports the proxy of 0.7.0 would find in use
)

const (
	manifestPath = configDir + "/bundle.json"
	trailerPath  = "/bundle.sha256" // only in the tar file
	maxBundle    = 4 << 20          // bytes
)

// A file is part of a bundle.
type file struct {
	Path    string `json:"path"`
	Readers access `json:"readers"`
	SHA256  string `json:"sha256"`
	content string
}

func newFile(path string, readers access, content string) file {
	return file{path, readers, checksum(content), content}
}

func checksum(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

// An access says who can read a file besides root, which owns it.
type access string

// The kinds of access. Any but the first two is the name of a group, and an application can have its own.
const (
	forAll        access = "all"
	forRoot       access = "root"
	forServices   access = "weensydb-services" // the server and the archiver
	forApps       access = "weensydb-secrets"  // in the first format, also the server and the archiver
	forPrometheus access = "prometheus"
)

// groupName matches what groupadd accepts everywhere.
var groupName = lazyregexp.New(`^[a-z_][a-z0-9_-]{0,31}$`)

func (a access) isValid() bool { return groupName().MatchString(string(a)) }

func (a access) mode() fs.FileMode {
	switch a {
	case forAll:
		return 0o644
	case forRoot:
		return 0o600
	}
	return 0o640
}

// find returns a file, or nil. b may be nil.
func (b *bundle) find(path string) *file {
	if b == nil {
		return nil
	}
	if i := slices.IndexFunc(b.Files, func(f file) bool { return f.Path == path }); i >= 0 {
		return &b.Files[i]
	}
	return nil
}

func (b *bundle) has(path string) bool { return b.find(path) != nil }

// holds reports whether a file of b has this content.
func (b *bundle) holds(path, content string) bool {
	f := b.find(path)
	return f != nil && f.SHA256 == checksum(content)
}

// hasFilesOf reports whether two bundles list the same files.
func (b *bundle) hasFilesOf(other *bundle) bool {
	return slices.EqualFunc(b.Files, other.Files, func(f, g file) bool {
		return f.Path == g.Path && f.Readers == g.Readers && f.SHA256 == g.SHA256
	})
}

// text returns the content of a file, or "".
func (b *bundle) text(path string) string {
	if f := b.find(path); f != nil {
		return f.content
	}
	return ""
}

func (b *bundle) manifest() (string, error) {
	text, err := json.MarshalIndent(b, "", "  ")
	return string(text) + "\n", err
}

func (b *bundle) encode() (string, error) {
	manifest, err := b.manifest()
	if err != nil {
		return "", err
	}
	var out strings.Builder
	w := tar.NewWriter(&out)
	first, last := file{Path: manifestPath, content: manifest}, file{Path: trailerPath, content: checksum(manifest)}
	for _, f := range slices.Concat([]file{first}, b.Files, []file{last}) {
		header := &tar.Header{Name: f.Path[1:], Size: int64(len(f.content)), Mode: 0o600, ModTime: b.Generated}
		if err := w.WriteHeader(header); err != nil {
			return "", err
		}
		if _, err := io.WriteString(w, f.content); err != nil {
			return "", err
		}
	}
	err = w.Close()
	return out.String(), err
}

var errNotBundle = errors.New("not a bundle of 'weensydb setup generate'")

// readBundle verifies all of a bundle.
func readBundle(in io.Reader) (*bundle, error) {
	data, err := textio.ReadBytes(in, maxBundle)
	if err != nil {
		return nil, err
	}
	unread := bytes.NewBuffer(data)
	archive := tar.NewReader(unread)
	manifest, err := nextFile(archive, manifestPath)
	if err != nil {
		return nil, errNotBundle
	}
	b, err := parseManifest(manifest)
	if err != nil {
		return nil, err
	}
	for i := range b.Files {
		f := &b.Files[i]
		if f.content, err = nextFile(archive, f.Path); err == nil && checksum(f.content) != f.SHA256 {
			err = errors.New("wrong checksum")
		}
		if err != nil {
			return nil, fmt.Errorf("the bundle is truncated or corrupt: %s: %w", f.Path, err)
		}
	}
	if sum, err := nextFile(archive, trailerPath); err != nil || sum != checksum(manifest) {
		return nil, errors.New("the bundle is truncated or corrupt: the checksum of its manifest is missing or wrong")
	}
	if len(bytes.Trim(unread.Bytes(), "\x00")) > 0 {
		return nil, errors.New("other data follows the bundle: install one bundle at a time")
	}
	return b, nil
}

func nextFile(archive *tar.Reader, path string) (string, error) {
	header, err := archive.Next()
	if err != nil {
		return "", err
	}
	if header.Name != path[1:] || header.Typeflag != tar.TypeReg || header.Size > maxBundle/4 {
		return "", errors.New("another entry is in its place")
	}
	content, err := io.ReadAll(archive)
	return string(content), err
}

// allowedPath matches the files that a bundle may install or remove.
var allowedPath = lazyregexp.New(`^/etc/(weensydb/(apps/)?\w[\w.-]*|profile\.d/weensydb\.sh|` +
	`prometheus/prometheus\.pem|systemd/system/weensydb[\w.-]*(\.d/secrets\.conf)?)$`)

// maxFiles limits a bundle. A description has fewer applications.
const maxFiles = 2 * maxEntries

func parseManifest(text string) (*bundle, error) {
	b := new(bundle)
	err := json.Unmarshal([]byte(text), b)
	hasName := b.Machine != "" && textio.Line(b.Machine) == b.Machine
	switch {
	case b.Format > socketFormat:
		return nil, fmt.Errorf("the bundle has format %d, which needs a later release of WeensyDB", b.Format)
	case err != nil:
		return nil, fmt.Errorf("the manifest is corrupt: %w", err)
	case b.Format < firstFormat || !hasName || len(b.Files) > maxFiles || !b.has(caPath):
		return nil, errors.New("the manifest is corrupt")
	}
	for i, f := range b.Files {
		isFirst := b.find(f.Path) == &b.Files[i]
		if !allowedPath().MatchString(f.Path) || f.Path == manifestPath || !f.Readers.isValid() || !isFirst {
			return nil, fmt.Errorf("the manifest is corrupt: it lists %.100q", f.Path)
		}
	}
	return b, nil
}
