package setup

import (
	"archive/tar"
	"crypto/rand"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"
)

// manifestOfFormat1 must stay readable, in a bundle and on a machine.
const manifestOfFormat1 = `{
  "format": 1,
  "machine": "db1",
  "generated": "2027-01-02T03:04:05.000000006Z",
  "files": [
    {
      "path": "/etc/weensydb/ca.crt",
      "readers": "all",
      "sha256": "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
    },
    {
      "path": "/etc/weensydb/users",
      "readers": "weensydb-secrets",
      "sha256": "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
    }
  ]
}
`

func sampleBundle() *bundle {
	return &bundle{
		Format: 1, Machine: "db1", Generated: time.Date(2027, 1, 2, 3, 4, 5, 6, time.UTC),
		Files: []file{newFile(caPath, forAll, "abc"), newFile(usersPath, forApps, "")},
	}
}

// sampleTar returns the sample with another manifest, without using encode.
func sampleTar(t testing.TB, manifest string) string {
	var out strings.Builder
	w := tar.NewWriter(&out)
	for _, f := range [][2]string{
		{"etc/weensydb/bundle.json", manifest}, {"etc/weensydb/ca.crt", "abc"}, {"etc/weensydb/users", ""},
		{"bundle.sha256", checksum(manifest)},
	} {
		header := &tar.Header{Name: f[0], Size: int64(len(f[1])), Mode: 0o600, ModTime: sampleBundle().Generated}
		must(t, w.WriteHeader(header))
		_, err := io.WriteString(w, f[1])
		must(t, err)
	}
	must(t, w.Close())
	return out.String()
}

func TestBundleFormat1(t *testing.T) {
	stored := sampleTar(t, manifestOfFormat1)
	b, err := readBundle(strings.NewReader(stored))
	if err != nil || !reflect.DeepEqual(b, sampleBundle()) {
		t.Errorf("read %+v, %v", b, err)
	}
	encoded, err := sampleBundle().encode()
	must(t, err)
	wantEqual(t, "encoding", encoded, stored)
}

// Only the padding of a tar file may be damaged without an error.
func TestDamagedBundle(t *testing.T) {
	stored := sampleTar(t, manifestOfFormat1)
	for i := range len(stored) {
		flipped := []byte(stored)
		flipped[i] ^= 1
		for kind, text := range map[string]string{"truncated": stored[:i], "corrupt": string(flipped)} {
			if b, err := readBundle(strings.NewReader(text)); err == nil && !reflect.DeepEqual(b, sampleBundle()) {
				t.Fatalf("%s at byte %d: read %+v", kind, i, b)
			}
		}
	}
}

func TestForeignBundle(t *testing.T) {
	edit := func(old, with string) string { return sampleTar(t, replaced(t, manifestOfFormat1, old, with)) }
	for _, c := range [][2]string{
		{"", "not a bundle"},
		{twoShards, "not a bundle"},
		{sampleTar(t, manifestOfFormat1)[3*512:], "not a bundle"},
		{strings.Repeat(sampleTar(t, manifestOfFormat1), 2), "one bundle at a time"},
		{edit(`"format": 1`, `"format": 4, "files": 7`), "needs a later release"},
		{edit(`"format": 1`, `"format": 0`), "manifest is corrupt"},
		{edit(`"db1"`, `"db1\n"`), "manifest is corrupt"},
		{edit(`"all"`, `"--root"`), "it lists"},
		{edit(usersPath, quotasPath), "another entry is in its place"},
	} {
		_, err := readBundle(strings.NewReader(c[0]))
		wantError(t, err, c[1])
	}
	_, err := readBundle(rand.Reader) // it never ends
	wantError(t, err, "4MiB")
}

func TestPathsOutsideTheAllowedPlaces(t *testing.T) {
	for _, path := range []string{
		"/etc/passwd", "/etc/weensydb/../passwd", "/etc/weensydb/..", "/etc/weensydb/apps/../../shadow",
		"/etc/weensydb/", "/etc/weensydb/a\n", "/tmp/etc/weensydb/a", "./etc/weensydb/a", "/etc/profile.d/a.sh",
		"/etc/systemd/system/ssh.service", "/etc/systemd/system/weensydb.d/../ssh.service", manifestPath, caPath,
	} {
		b := sampleBundle()
		b.Files = append(b.Files, newFile(path, forAll, ""))
		manifest, err := b.manifest()
		must(t, err)
		_, err = readBundle(strings.NewReader(sampleTar(t, manifest)))
		wantError(t, err, "it lists")
	}
}

func FuzzBundle(f *testing.F) {
	f.Add(sampleTar(f, manifestOfFormat1))
	f.Add(manifestOfFormat1)
	f.Fuzz(func(t *testing.T, text string) {
		for _, stored := range []string{text, sampleTar(t, text)} { // the second passes the manifest's checksum
			b, err := readBundle(strings.NewReader(stored))
			if err != nil {
				continue
			}
			for _, f := range b.Files {
				isInside := strings.HasPrefix(f.Path, "/etc/") && !strings.Contains(f.Path+"/", "/../")
				if !isInside || !f.Readers.isValid() || checksum(f.content) != f.SHA256 {
					t.Errorf("accepted %+v", f)
				}
			}
		}
	})
}
