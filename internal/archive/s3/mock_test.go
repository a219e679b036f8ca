package s3

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// A mock is as much of S3 as a Bucket uses, with the documented limits of parts, and short pages.
type mock struct {
	URL     string
	minPart int // bytes

	mu        sync.Mutex // guards the rest
	objects   map[string][]byte
	uploads   map[string]map[int][]byte
	intercept func(http.ResponseWriter, *http.Request) bool // it reports whether it has answered
	shuffled  bool                                          // listings are in the order of the names' hashes
}

const mockPage = 7

func isProxy(variable string) bool { return strings.HasSuffix(strings.ToUpper(variable), "_PROXY") }

// setEnvironment replaces all of the user's AWS settings by pairs of name and value.
func setEnvironment(t *testing.T, pairs ...string) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") || isProxy(name) {
			t.Setenv(name, "")
		}
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "absent"))
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "absent"))
	for i := 0; i < len(pairs); i += 2 {
		t.Setenv(pairs[i], pairs[i+1])
	}
}

func newMock() *mock {
	return &mock{minPart: 5 << 20, objects: map[string][]byte{}, uploads: map[string]map[int][]byte{}}
}

func startMock(t *testing.T) *mock {
	m := newMock()
	server := httptest.NewServer(m)
	t.Cleanup(server.Close)
	m.URL = server.URL
	return m
}

func (m *mock) config() Config {
	return Config{URL: "s3://bucket/some/path/", Endpoint: m.URL, Region: "us-east-1", Stall: testutil.Timeout}
}

// openMock returns a Bucket with static keys.
func openMock(t *testing.T) (*Bucket, *mock) {
	setEnvironment(t, "AWS_ACCESS_KEY_ID", "static", "AWS_SECRET_ACCESS_KEY", "secret")
	m := startMock(t)
	b, err := Open(m.config())
	testutil.Must(t, err)
	return b, m
}

func (m *mock) setIntercept(f func(http.ResponseWriter, *http.Request) bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.intercept = f
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>a message</Message></Error>", code)
}

func (m *mock) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	m.mu.Lock()
	intercept := m.intercept
	m.mu.Unlock()
	if intercept == nil || !intercept(w, r) {
		m.answer(w, r)
	}
}

func (m *mock) answer(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	key, inBucket := strings.CutPrefix(r.URL.Path, "/bucket/")
	query := r.URL.Query()
	sum := md5.Sum(body)
	m.mu.Lock()
	object, exists := m.objects[key]
	if inBucket && r.Method == http.MethodGet && exists {
		m.mu.Unlock()
		w.Header().Set("ETag", `"etag"`)
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(object))
		return
	}
	defer m.mu.Unlock()
	switch upload := m.uploads[query.Get("uploadId")]; {
	case !inBucket:
		refuse(w, http.StatusNotFound, "NoSuchBucket")
	case query.Has("location"):
		io.WriteString(w, "<LocationConstraint/>")
	case query.Has("uploadId") && upload == nil:
		refuse(w, http.StatusNotFound, "NoSuchUpload")
	case query.Has("list-type"):
		m.list(w, query.Get("prefix"), max(query.Get("start-after"), query.Get("continuation-token")))
	case r.Method == http.MethodGet:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	case r.Method == http.MethodDelete && upload != nil:
		delete(m.uploads, key)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodDelete:
		delete(m.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case query.Has("uploads"):
		m.uploads[key] = map[int][]byte{}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", key)
	case r.Method == http.MethodPost:
		m.complete(w, key, upload)
	case r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]):
		refuse(w, http.StatusBadRequest, "BadDigest")
	case upload != nil:
		number, _ := strconv.Atoi(query.Get("partNumber"))
		upload[number] = body
	case exists && r.Header.Get("If-None-Match") == "*":
		refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
	default:
		m.objects[key] = body
	}
}

func (m *mock) complete(w http.ResponseWriter, key string, parts map[int][]byte) {
	var object []byte
	for number := 1; number <= len(parts); number++ {
		if number < len(parts) && len(parts[number]) < m.minPart {
			refuse(w, http.StatusBadRequest, "EntityTooSmall")
			return
		}
		object = append(object, parts[number]...)
	}
	m.objects[key] = object
	delete(m.uploads, key)
	io.WriteString(w, "<CompleteMultipartUploadResult><Bucket>bucket</Bucket></CompleteMultipartUploadResult>")
}

func (m *mock) list(w io.Writer, prefix, after string) {
	entries := map[string]bool{}
	for key := range m.objects {
		if rest, ok := strings.CutPrefix(key, prefix); ok && key > after {
			entries[prefix+strings.SplitAfter(rest, "/")[0]] = true
		}
	}
	keys := slices.Sorted(maps.Keys(entries))
	io.WriteString(w, "<ListBucketResult>")
	if len(keys) > mockPage {
		keys = keys[:mockPage]
		fmt.Fprintf(w, "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>", keys[mockPage-1])
	}
	if m.shuffled {
		slices.SortFunc(keys, func(a, b string) int {
			first, second := md5.Sum([]byte(a)), md5.Sum([]byte(b))
			return bytes.Compare(first[:], second[:])
		})
	}
	for _, key := range keys {
		if strings.HasSuffix(key, "/") {
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>", key)
		} else {
			fmt.Fprintf(w, "<Contents><Key>%s</Key></Contents>", key)
		}
	}
	io.WriteString(w, "</ListBucketResult>")
}
