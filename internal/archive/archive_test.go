package archive_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"weensydb/internal/archive"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
)

const start = 1_900_000_000_000

func newWriter(t testing.TB) (*archivetest.Writer, *archivetest.Memory) {
	m := new(archivetest.Memory)
	return archivetest.NewWriter(t, m, archivetest.Identity, start), m
}

func segmentName(n int) string { return fmt.Sprintf("%s/log/%012d", archivetest.Identity, n) }

func encrypt(t *testing.T, w *archivetest.Writer) age.Identity {
	key, err := age.GenerateHybridIdentity()
	testutil.Must(t, err)
	w.Recipients, err = archive.ParseRecipients([]string{key.Recipient().String()})
	testutil.Must(t, err)
	return key
}

// readAll returns the records of some segments as text.
func readAll(t *testing.T, d *archive.Database, first, last uint64) (lines []string, err error) {
	for segment, err := range d.Segments(t.Context(), first, last) {
		if err == nil {
			err = segment.Each(func(r archive.Record) error {
				record, err := store.ParseRecord(r.Data)
				lines = append(lines, fmt.Sprintf("%d %d %s %d", r.Position, r.Shard, record.Effects[0].Key, record.Effects[0].ValueLen()))
				return err
			})
		}
		if err != nil {
			return lines, err
		}
	}
	return lines, nil
}

func wantDamage(t *testing.T, what string, err error, problem string) {
	t.Helper()
	if !archive.IsDamage(err) || !strings.Contains(err.Error(), problem) {
		t.Errorf("%s: the error is %v, want damage with %q", what, err, problem)
	}
}

func TestStores(t *testing.T) {
	t.Parallel()
	t.Run("directory", func(t *testing.T) { archivetest.CheckStore(t, archive.Dir(filepath.Join(t.TempDir(), "new")), 20) })
	t.Run("memory", func(t *testing.T) { archivetest.CheckStore(t, new(archivetest.Memory), 1005) })
}

func TestAbandonedFilesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	testutil.Must(t, os.Mkdir(filepath.Join(dir, ".tmp"), 0o700))
	for name, age := range map[string]time.Duration{"old": 2 * time.Hour, "recent": time.Minute} {
		path := filepath.Join(dir, ".tmp", name)
		testutil.Must(t, os.WriteFile(path, nil, 0o600))
		testutil.Must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-age)))
	}
	testutil.Must(t, archive.Dir(dir).Upload(t.Context(), "a", strings.NewReader("a"), 1))
	if left := archivetest.List(t, archive.Dir(dir), ".tmp", ""); !slices.Equal(left, []string{"recent"}) {
		t.Errorf("the temporary files are %q", left)
	}
}

func TestOnlyTheTimeOfVerificationIsReadableByOthers(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no file modes")
	}
	dir := t.TempDir()
	w := archivetest.NewWriter(t, archive.Dir(dir), archivetest.Identity, start)
	base := w.Base([]byte("backup"))
	testutil.Must(t, w.SetVerified(t.Context(), time.Now()))
	for name, want := range map[string]os.FileMode{w.BaseName(base): 0o600, w.Identity + "/verified": 0o644} {
		info, err := os.Stat(filepath.Join(dir, name))
		testutil.Must(t, err)
		if info.Mode() != want {
			t.Errorf("%s has the mode %v", name, info.Mode())
		}
	}
}

func TestPrepare(t *testing.T) {
	for _, c := range []struct {
		name, content         string
		unconditional, single bool
		want                  error
	}{
		{name: "lost+found/x"},
		{name: "FORMAT", content: "weensydb archive 1\n"},
		{name: "FORMAT", content: "weensydb archive 2\n", want: archive.ErrFormat},
		{name: "FORMAT", content: "other", want: archive.ErrFormat},
		{name: "FORMAT", content: "weensydb archive 1\r\n"},
		{name: segmentName(1)},
		{name: "control", want: archive.ErrOccupied},
		{name: "HOLD", unconditional: true, want: archive.ErrUnconditional},
		{name: "HOLD", unconditional: true, single: true},
	} {
		m := &archivetest.Memory{Unconditional: c.unconditional}
		m.Set(c.name, []byte(c.content))
		if err := archive.Prepare(t.Context(), m, c.single); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestSegmentsKeepTheirRecords(t *testing.T) {
	for _, encrypted := range []bool{false, true} {
		w, m := newWriter(t)
		if encrypted {
			w.Keys = []age.Identity{encrypt(t, w)}
		}
		w.Add(0, archivetest.Put("secret", archivetest.Noise(1, 40)), store.Effect{Kind: store.Remove, Key: []byte("b")})
		w.Now += 5
		w.Add(3, archivetest.Put("large", archivetest.Noise(2, 5<<20)))
		w.Add(3, store.Effect{Kind: store.FlushIt})
		written := w.Seal()
		w.Seal()
		got, err := readAll(t, w.Database, 1, 2)
		if want := []string{"1 0 secret 40", "2 3 large 5242880", "3 3  0"}; err != nil || !slices.Equal(got, want) {
			t.Errorf("the records are %q, %v", got, err)
		}
		if visible := bytes.Contains(m.Get(segmentName(1)), archivetest.Noise(1, 40)); visible == encrypted {
			t.Errorf("with encrypted %t, a value is visible: %t", encrypted, visible)
		}
		h, err := w.Header(t.Context(), 1)
		testutil.Must(t, err)
		times := []archive.Times{{Shard: 0, Lowest: start, Highest: start}, {Shard: 3, Lowest: start + 5, Highest: start + 5}}
		flushes := []archive.Flush{{Time: start + 5, Position: 3, Shard: 3}}
		if h.Sum != written.Sum || h.Puts != 2 || h.Deletes != 1 || !slices.Equal(h.Shards, times) || !slices.Equal(h.Flushes, flushes) {
			t.Errorf("the header is %+v", h)
		}
	}
}

func TestSegmentsOfDifferentSizesShareBuffers(t *testing.T) {
	w, _ := newWriter(t)
	var want []string
	for i, size := range []int{2 << 20, 1 << 20, 10, 3 << 20} {
		w.Add(0, archivetest.Put("k", archivetest.Noise(1, size)))
		w.Seal()
		want = append(want, fmt.Sprintf("%d 0 k %d", i+1, size))
	}
	if got, err := readAll(t, w.Database, 1, 4); err != nil || !slices.Equal(got, want) {
		t.Errorf("the records are %q, %v", got, err)
	}
}

func TestEveryFieldOfAHeaderIsStored(t *testing.T) {
	w, _ := newWriter(t)
	encrypt(t, w)
	w.Add(0, archivetest.Put("a", nil))
	var n uint64
	var fill func(v reflect.Value)
	fill = func(v reflect.Value) {
		switch n++; {
		case !v.CanSet():
		case v.CanInt():
			v.SetInt(int64(n))
		case v.CanUint():
			v.SetUint(n)
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.Kind() == reflect.String:
			v.SetString(archivetest.Identity)
		case v.Kind() == reflect.Struct:
			for i := range v.NumField() {
				fill(v.Field(i))
			}
		case v.Kind() == reflect.Slice:
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
			fallthrough
		default:
			for i := range v.Len() {
				fill(v.Index(i))
			}
		}
	}
	fill(reflect.ValueOf(&w.Open.Header).Elem())
	written := w.Seal()
	if read, err := w.Header(t.Context(), written.Number); err != nil || !reflect.DeepEqual(read, written) {
		t.Errorf("wrote %+v\nread  %+v, %v", written, read, err)
	}
}

func TestDamagedSegments(t *testing.T) {
	w, m := newWriter(t)
	for range 3 {
		w.Add(0, archivetest.Put("key", []byte("value")))
		w.Seal()
	}
	name := segmentName(2)
	intact := m.Get(name)
	check := func(what string, object []byte, problem string) {
		t.Helper()
		m.Set(name, object)
		lines, err := readAll(t, w.Database, 1, 3)
		if wantDamage(t, what, err, problem); len(lines) != 1 {
			t.Errorf("%s: %d records were passed on", what, len(lines))
		}
	}
	for i := range intact {
		check(fmt.Sprint("cut at ", i), intact[:i:i], name+" is truncated")
		flipped := bytes.Clone(intact)
		flipped[i] ^= 0x10
		check(fmt.Sprint("flipped at ", i), flipped, name)
	}
	check("longer", append(bytes.Clone(intact), 0), "damaged body")
	check("missing", nil, "is missing")
	check("not a segment", []byte("<html>an error page</html>"), "is not a segment")
	check("another number", m.Get(segmentName(3)), "belongs elsewhere")

	fork, forked := newWriter(t)
	for range 2 {
		fork.Add(0, archivetest.Put("key", []byte("other")))
		fork.Seal()
	}
	check("another history", forked.Get(name), "does not continue")
	archivetest.NewWriter(t, m, "00000000000000bb", start).Seal()
	check("another database", m.Get("00000000000000bb/log/000000000001"), "belongs elsewhere")
}

func TestDamagedBases(t *testing.T) {
	w, m := newWriter(t)
	w.Keys = []age.Identity{encrypt(t, w)}
	content := archivetest.Noise(1, 100<<10)
	base, other := w.Base(content), w.Base(content)
	read := func(backup io.Reader) error {
		data, err := io.ReadAll(backup)
		if err == nil && !bytes.Equal(data, content) {
			t.Error("the base has changed")
		}
		return err
	}
	name := w.BaseName(base)
	intact := m.Get(name)
	testutil.Must(t, w.ReadBase(t.Context(), base, w.Recipients.Names(), read))
	flipped := bytes.Clone(intact)
	flipped[len(flipped)/2]++
	for _, c := range []struct {
		object  []byte
		problem string
	}{{nil, "is missing"}, {intact[:5], "is truncated"}, {intact[:70<<10], "is truncated"}, {flipped, "is damaged"}, {m.Get(w.BaseName(other)), "another backup"}} {
		m.Set(name, c.object)
		wantDamage(t, "with the key", w.ReadBase(t.Context(), base, w.Recipients.Names(), read), c.problem)
		wantDamage(t, "without reading", w.ReadBase(t.Context(), base, w.Recipients.Names(), nil), c.problem)
	}
}

func TestFailedBaseLeavesNoObject(t *testing.T) {
	w, m := newWriter(t)
	err := w.UploadBase(t.Context(), new(archive.Base), w.Recipients, func(to io.Writer) error {
		to.Write([]byte("a part"))
		return io.EOF
	})
	if err == nil || len(m.Names("base/")) > 0 {
		t.Errorf("the upload ends with %v, and leaves %q", err, m.Names("base/"))
	}
}

func TestKeys(t *testing.T) {
	w, _ := newWriter(t)
	wrong := encrypt(t, w)
	encrypt(t, w)
	w.Add(0, archivetest.Put("a", nil))
	base := w.Base([]byte("backup"))
	for want, keys := range map[string][]age.Identity{"give the private key": nil, "no key in --key-file matches": {wrong}} {
		w.Keys = keys
		_, segmentErr := readAll(t, w.Database, 1, 1)
		baseErr := w.ReadBase(t.Context(), base, w.Recipients.Names(), func(io.Reader) error { return nil })
		for _, err := range []error{segmentErr, baseErr} {
			if _, ok := errors.AsType[*archive.KeyError](err); !ok || !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %v, want %q", err, want)
			}
		}
	}
	private := wrong.(*age.HybridIdentity).String()
	for _, text := range []string{"", "age1", "ssh-ed25519 AAAA", private, strings.ToLower(private)} {
		if _, err := archive.ParseRecipients([]string{text}); err == nil || len(text) > 20 && strings.Contains(err.Error(), text[20:]) {
			t.Errorf("the recipient %q gives %v", text, err)
		}
	}
}

// A post-quantum key takes 1.5 KB in the header of each object. A classic one is what age-keygen made before 1.4.
func TestMostRecipientsOfEitherKind(t *testing.T) {
	for _, generate := range []func() (age.Identity, string){
		func() (age.Identity, string) {
			key, err := age.GenerateHybridIdentity()
			testutil.Must(t, err)
			return key, key.Recipient().String()
		},
		func() (age.Identity, string) {
			//lint:ignore SA1019 users have such keys
			key, err := age.GenerateX25519Identity()
			testutil.Must(t, err)
			return key, key.Recipient().String()
		},
	} {
		w, _ := newWriter(t)
		var public []string
		for range archive.MaxRecipients {
			key, recipient := generate()
			w.Keys, public = []age.Identity{key}, append(public, recipient)
		}
		var err error
		w.Recipients, err = archive.ParseRecipients(public)
		testutil.Must(t, err)
		w.Add(0, archivetest.Put("a", nil))
		w.Base([]byte("backup"))
		if read, err := readAll(t, w.Database, 1, 1); err != nil || len(read) != 1 {
			t.Errorf("for %.8s: read %v, %v", public[0], read, err)
		}
	}
}

func TestAppendTellsItsOwnSegmentFromAnother(t *testing.T) {
	w, m := newWriter(t)
	data, err := w.Open.Seal(w.Recipients)
	testutil.Must(t, err)
	m.SetFault(func(string, string) error { return archivetest.ErrLostReply })
	if err := w.Append(t.Context(), &w.Open.Header, data); !errors.Is(err, archivetest.ErrLostReply) {
		t.Fatalf("the first attempt ends with %v", err)
	}
	m.SetFault(nil)
	testutil.Must(t, w.Append(t.Context(), &w.Open.Header, data))
	w.Add(0, archivetest.Put("a", nil))
	data, err = w.Open.Seal(w.Recipients)
	testutil.Must(t, err)
	if err := w.Append(t.Context(), &w.Open.Header, data); !errors.Is(err, archive.ErrOtherWriter) {
		t.Errorf("another segment of that number is stored with %v", err)
	}
}

func TestHeadersComeFromIndexes(t *testing.T) {
	w, m := newWriter(t)
	const last = 3010
	for range last {
		w.Seal()
	}
	testutil.Must(t, w.WriteIndexes(t.Context(), last))
	indexes := m.Names("index/")
	if len(indexes) != 3 {
		t.Fatalf("the indexes are %q", indexes)
	}
	check := func(what string, first, end uint64, maxRequests int) {
		t.Helper()
		before, next := m.Requests(), first
		for h, err := range w.Headers(t.Context(), first, end) {
			if err != nil || h.Number != next {
				t.Fatalf("%s: instead of header %d there is %+v, %v", what, next, h, err)
			}
			next++
		}
		if requests := m.Requests() - before; next != min(end, last)+1 || requests > maxRequests {
			t.Errorf("%s: the headers end before %d, after %d requests", what, next, requests)
		}
		if n, err := w.Last(t.Context()); n != last {
			t.Errorf("%s: the last segment is %d, %v", what, n, err)
		}
	}
	check("all", 1, math.MaxUint64, 20)
	check("a part", 990, 2010, 5)
	m.Set(indexes[1], m.Get(indexes[2]))
	check("a foreign index", 1, math.MaxUint64, 1030)
	m.Set(indexes[1], []byte("damaged"))
	m.Set(indexes[0], nil)
	check("a damaged and a missing index", 1, math.MaxUint64, 2030)
}

// outline describes a survey as the segments and the positions of the bases of each period, and its damage.
func outline(t *testing.T, d *archive.Database) string {
	s, err := d.Survey(t.Context(), nil)
	testutil.Must(t, err)
	var words []string
	for _, p := range s.Periods {
		words = append(words, fmt.Sprintf("%d-%d", p.First.Number, p.Last.Number))
		for _, b := range p.Bases {
			words = append(words, fmt.Sprint("@", b.Position))
		}
	}
	for _, damage := range s.Damage {
		words = append(words, strings.TrimPrefix(damage.Error(), "the object "+archivetest.Identity+"/"))
	}
	return strings.Join(words, " ")
}

// addBases stores each base after a segment with one record.
func addBases(w *archivetest.Writer, n int) (bases []archive.Base) {
	for range n {
		w.Add(0, archivetest.Put("a", nil))
		w.Seal()
		bases = append(bases, w.Base([]byte("backup")))
	}
	return bases
}

func TestRetention(t *testing.T) {
	w, m := newWriter(t)
	bases := addBases(w, 2)
	interrupted := archive.Base{Segment: w.Open.Number}
	testutil.Must(t, w.UploadBase(t.Context(), &interrupted, w.Recipients, func(io.Writer) error { return nil }))
	bases = append(bases, addBases(w, 5)...)
	other := archivetest.NewWriter(t, m, "00000000000000bb", start)
	addBases(other, 3)
	prune := func(what string, server, archiver int64, want string) {
		t.Helper()
		_, err := w.Prune(t.Context(), archive.Cutoff{Server: server, Archiver: archiver})
		if got := outline(t, w.Database); err != nil || got != want {
			t.Errorf("%s: got %s, %v; want %s", what, got, err, want)
		}
	}
	const future = math.MaxInt64
	prune("only the server's clock is ahead", future, start, "2-14 @1 @2 @3 @4 @5 @6 @7")
	prune("only the archiver's clock is ahead", start, future, "2-14 @1 @2 @3 @4 @5 @6 @7")
	if m.Get(w.BaseName(interrupted)) != nil {
		t.Error("an interrupted upload remains")
	}
	prune("the newest old base stays", bases[1].Ended, future, "4-14 @2 @3 @4 @5 @6 @7")

	m.Set("HOLD", []byte{})
	if _, err := w.Prune(t.Context(), archive.Cutoff{Server: future, Archiver: future}); !errors.Is(err, archive.ErrHold) {
		t.Errorf("with HOLD, retention ends with %v", err)
	}
	if err := w.Forget(t.Context()); !errors.Is(err, archive.ErrHold) {
		t.Errorf("with HOLD, forgetting ends with %v", err)
	}
	m.Set("HOLD", nil)
	prune("at most two", future, future, "8-14 @4 @5 @6 @7")

	m.SetFault(func(op, name string) error {
		if op == "delete" && strings.Contains(name, "/base/") {
			return archivetest.ErrDown
		}
		return nil
	})
	_, err := w.Prune(t.Context(), archive.Cutoff{Server: future, Archiver: future})
	if got := outline(t, w.Database); err == nil || got != "8-14 @4 @5 @6 @7" {
		t.Errorf("while bases cannot be deleted: %s, %v", got, err)
	}
	m.SetFault(nil)
	prune("again", future, future, "12-14 @6 @7")
	prune("the last base stays", future, future, "14-14 @7")

	testutil.Must(t, w.SetVerified(t.Context(), time.Now()))
	testutil.Must(t, w.Forget(t.Context()))
	if left := m.Names(archivetest.Identity); len(left) > 0 || outline(t, other.Database) != "1-6 @1 @2 @3" {
		t.Errorf("after Forget there are %q, and the other database has %s", left, outline(t, other.Database))
	}
}

func TestRetentionKeepsABaseThatDamageHides(t *testing.T) {
	w, m := newWriter(t)
	bases := addBases(w, 2)
	m.Set(segmentName(int(bases[0].Segment)), []byte("damaged"))
	for _, c := range []struct {
		old  int64
		want int
	}{{start, 2}, {bases[1].Ended, 1}} {
		_, err := w.Prune(t.Context(), archive.Cutoff{Server: c.old, Archiver: c.old})
		if left := m.Names("/base/"); err != nil || len(left) != c.want {
			t.Errorf("the bases are %q, want %d: %v", left, c.want, err)
		}
	}
}

func FuzzSegment(f *testing.F) {
	w, m := newWriter(f)
	w.Add(0, archivetest.Put("key", []byte("value")))
	w.Seal()
	intact := m.Get(segmentName(1))
	f.Add(intact)
	f.Fuzz(func(t *testing.T, object []byte) {
		m.Set(segmentName(1), object)
		if _, err := readAll(t, w.Database, 1, 1); !archive.IsDamage(err) && !bytes.Equal(object, intact) {
			t.Errorf("the object is read with %v", err)
		}
	})
}
