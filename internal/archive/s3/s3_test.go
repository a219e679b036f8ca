package s3

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/clustertest"
)

func TestBucketIsAStore(t *testing.T) {
	b, m := openMock(t)
	archivetest.CheckStore(t, b, 3*mockPage)
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.uploads) > 0 || m.objects["some/path/a/digits"] == nil {
		t.Errorf("%d uploads were not aborted, or the objects are not under the path", len(m.uploads))
	}
}

// failOnce has fail answer the first request that contains a text in its method and URL.
func (m *mock) failOnce(t *testing.T, text string, fail http.HandlerFunc) {
	var failed atomic.Bool
	m.setIntercept(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.Method+" "+r.URL.RawQuery, text) || failed.Swap(true) {
			return false
		}
		fail(w, r)
		return true
	})
	t.Cleanup(func() {
		if !failed.Load() {
			t.Errorf("there was no request with %q", text)
		}
	})
}

func refusal(status int, code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { refuse(w, status, code) }
}

func TestTransientFailuresAreRetried(t *testing.T) {
	testutil.SoakOnly(t)
	b, m := openMock(t)
	data := archivetest.Noise(1, 9<<20)
	hangUp := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	for i, fail := range []http.HandlerFunc{refusal(409, "ConditionalRequestConflict"), refusal(503, "SlowDown"), hangUp} {
		m.failOnce(t, "PUT", fail)
		testutil.Must(t, b.Create(t.Context(), fmt.Sprint("segment", i), data[:100]))
	}
	for text, fail := range map[string]http.HandlerFunc{
		"partNumber=2":  refusal(500, "InternalError"),
		"POST uploadId": refusal(200, "InternalError"), // S3 sends the status before it joins the parts
	} {
		m.failOnce(t, text, fail)
		testutil.Must(t, b.Upload(t.Context(), text, bytes.NewReader(data), int64(len(data))))
		m.failOnce(t, "GET", func(w http.ResponseWriter, r *http.Request) { m.answer(&cutWriter{w, 1 << 20, nil}, r) })
		if !bytes.Equal(archivetest.Read(t, b, text, 5, archivetest.ToEnd), data[5:]) {
			t.Errorf("after a failure of %s and a broken download, the object differs", text)
		}
	}
}

// A cutWriter breaks the connection after some bytes, once wait is closed, if there is one.
type cutWriter struct {
	http.ResponseWriter
	left int
	wait <-chan struct{}
}

func (w *cutWriter) Write(data []byte) (int, error) {
	if w.left -= len(data); w.left >= 0 {
		return w.ResponseWriter.Write(data)
	}
	if w.wait != nil {
		<-w.wait
	}
	panic(http.ErrAbortHandler)
}

func TestStalledDownloadIsResumed(t *testing.T) {
	setEnvironment(t, "AWS_ACCESS_KEY_ID", "static", "AWS_SECRET_ACCESS_KEY", "secret")
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		m, open := provider{}.serve(t, c)
		b := open()
		data := archivetest.Noise(1, 200<<10)
		testutil.Must(t, b.Create(t.Context(), "object", data))
		m.failOnce(t, "GET", func(w http.ResponseWriter, r *http.Request) {
			m.answer(&cutWriter{w, 100 << 10, r.Context().Done()}, r)
		})
		if !bytes.Equal(archivetest.Read(t, b, "object", 0, archivetest.ToEnd), data) {
			t.Error("the object differs")
		}
	})
}

func TestErrorsAreNotMistakenForAnswers(t *testing.T) {
	b, m := openMock(t)
	for _, name := range []string{"a", "b", "c1", "d", "e"} {
		testutil.Must(t, b.Create(t.Context(), name, []byte("0123456789")))
	}
	check := func(what string, err error, want string) {
		t.Helper()
		if err == nil || errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want %q", what, err, want)
		}
	}
	lastOfListing := func() (err error) {
		for _, err = range b.List(t.Context(), "", "") {
		}
		return err
	}
	m.mu.Lock()
	m.shuffled = true
	m.mu.Unlock()
	check("an unsorted listing", lastOfListing(), "ascending order")

	m.setIntercept(func(_ http.ResponseWriter, r *http.Request) bool {
		r.Header.Del("Range")
		return false
	})
	_, err := b.Open(t.Context(), "a", 3, 2)
	check("an ignored range", err, "ignores the range")

	for code, status := range map[string]int{"NoSuchBucket": 404, "AccessDenied": 403} {
		m.setIntercept(func(w http.ResponseWriter, _ *http.Request) bool {
			refuse(w, status, code)
			return true
		})
		_, err = b.Open(t.Context(), "a", 0, 1)
		check("open", err, "s3://bucket/some/path/a: "+code)
		check("create", b.Create(t.Context(), "c", nil), code)
		check("delete", b.Delete(t.Context(), "a"), code)
		check("list", lastOfListing(), code)
	}
}

func TestStreamOfUnknownSizeGetsLargerParts(t *testing.T) {
	b, m := openMock(t)
	b.parts, m.minPart = partLimits{minSize: 10, count: 5}, 10
	data := archivetest.Noise(1, 400)
	upload := func() error { return b.Upload(t.Context(), "stream", bytes.NewReader(data), 0) }
	if err := upload(); err == nil || !strings.Contains(err.Error(), "more than 5 parts of 40 bytes") {
		t.Fatalf("the first attempt ends with %v", err)
	}
	testutil.Must(t, upload())
	if !bytes.Equal(archivetest.Read(t, b, "stream", 0, archivetest.ToEnd), data) {
		t.Error("the object differs")
	}
}

func TestBadConfiguration(t *testing.T) {
	setEnvironment(t, "AWS_ACCESS_KEY_ID", "static", "AWS_SECRET_ACCESS_KEY", "secret")
	for _, c := range []Config{
		{URL: "s3://"}, {URL: "s3://a b/path"}, {URL: "s3://127.0.0.1:9000/bucket"}, {URL: "s3://key:hidden@host/bucket"},
		{URL: "s3://bucket", Endpoint: "localhost:9000"}, {URL: "s3://bucket", Endpoint: "http://localhost/bucket"},
		{URL: "s3://bucket", Endpoint: "http://key:hidden@localhost"}, {URL: "s3://key:hidden/rest@host/bucket"},
		{URL: "s3://hidden@bucket/path"}, {URL: "s3://bucket", Endpoint: "http://127.0.0.1", VirtualHosted: true},
		{URL: "s3://bucket", Encryption: "aes"}, {URL: "s3://bucket", Encryption: "AES256", KMSKey: "key"},
		{URL: "s3://bucket", Endpoint: "http://localhost", CAs: []*x509.Certificate{certs.NewCA(t).Leaf}},
	} {
		if _, err := Open(c); err == nil || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// startProvider serves the keys "instance" as the metadata service does, and "web" as the token service does.
func startProvider(t *testing.T) (url string, metadataRequests *atomic.Int32) {
	metadataRequests = new(atomic.Int32)
	const expiry = "2999-01-01T00:00:00Z"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("WebIdentityToken") == "token" {
			io.WriteString(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">`+
				"<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>web</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"+
				"<Expiration>"+expiry+"</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>")
			return
		}
		metadataRequests.Add(1)
		if strings.HasSuffix(r.URL.Path, "/role") {
			fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"instance","SecretAccessKey":"s","Expiration":%q}`, expiry)
		} else {
			io.WriteString(w, "role") // also the session's token
		}
	}))
	t.Cleanup(server.Close)
	return server.URL, metadataRequests
}

func TestCredentials(t *testing.T) {
	m := startMock(t)
	provider, metadataRequests := startProvider(t)
	var signature atomic.Pointer[string]
	m.setIntercept(func(_ http.ResponseWriter, r *http.Request) bool {
		signature.Store(new(r.Header.Get("Authorization")))
		return false
	})
	profiles := testutil.TempFile(t, "[default]\naws_access_key_id = file\naws_secret_access_key = s\n")
	for _, c := range []struct {
		environment  []string
		instanceRole bool
		key, err     string
	}{
		{err: "there are no credentials"},
		{environment: []string{"AWS_ACCESS_KEY_ID", "static"}, err: "set both"},
		{environment: []string{"AWS_ACCESS_KEY_ID", "static", "AWS_SECRET_ACCESS_KEY", "s", "AWS_SHARED_CREDENTIALS_FILE", profiles}, key: "static"},
		{environment: []string{"AWS_SHARED_CREDENTIALS_FILE", profiles}, key: "file"},
		{environment: []string{"AWS_SHARED_CREDENTIALS_FILE", profiles, "AWS_PROFILE", "other"}, err: `the profile "other"`},
		{environment: []string{"AWS_WEB_IDENTITY_TOKEN_FILE", testutil.TempFile(t, "token"), "AWS_ROLE_ARN", "arn"}, key: "web"},
		{instanceRole: true, key: "instance"},
	} {
		setEnvironment(t, append(c.environment, "AWS_EC2_METADATA_SERVICE_ENDPOINT", provider, "AWS_ENDPOINT_URL_STS", provider)...)
		config := m.config()
		config.InstanceRole = c.instanceRole
		b, err := Open(config)
		if err == nil {
			err = b.Delete(t.Context(), "object")
		}
		switch {
		case (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err):
			t.Errorf("%+v: %v", c, err)
		case err == nil && !strings.Contains(*signature.Load(), "Credential="+c.key+"/"):
			t.Errorf("%+v: the signature is %s", c, *signature.Load())
		case (metadataRequests.Load() > 0) != c.instanceRole:
			t.Errorf("%+v: the metadata service has had %d requests", c, metadataRequests.Load())
		}
	}
}
