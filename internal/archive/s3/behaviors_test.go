package s3

import (
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"

	"weensydb/internal/base/chans"
)

// A behavior makes a mock differ from the plain one. Its result sees each request first, and reports whether it has
// answered.
type behavior func(*mock) intercept

type intercept = func(http.ResponseWriter, *http.Request) bool

// refuses returns the behavior of answering some requests with an error.
func refuses(status int, code string, matches func(*http.Request) bool) behavior {
	return func(*mock) intercept {
		return func(w http.ResponseWriter, r *http.Request) bool {
			refused := matches(r)
			if refused {
				refuse(w, status, code)
			}
			return refused
		}
	}
}

// alters returns the behavior of changing each request.
func alters(change func(*http.Request)) behavior {
	return func(*mock) intercept {
		return func(_ http.ResponseWriter, r *http.Request) bool {
			change(r)
			return false
		}
	}
}

func isPart(r *http.Request) bool { return r.URL.Query().Has("partNumber") }

func isCompletion(r *http.Request) bool {
	return r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
}

func beginsObject(r *http.Request) bool {
	return r.Method == http.MethodPut && !isPart(r) || r.URL.Query().Has("uploads")
}

func keyOf(r *http.Request) string { return strings.TrimPrefix(r.URL.Path, "/bucket/") }

var (
	rejectsConditions = refuses(501, "NotImplemented", func(r *http.Request) bool { return r.Header.Get("If-None-Match") != "" })
	ignoresConditions = alters(func(r *http.Request) { r.Header.Del("If-None-Match") })
	ignoresRanges     = alters(func(r *http.Request) { r.Header.Del("Range") })
	ignoresStartAfter = alters(func(r *http.Request) { r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "start-after", "x", 1) })
	isDown            = refuses(503, "ServiceUnavailable", func(*http.Request) bool { return true })

	// hasSlowUplink takes 20 kB a second, after buffers have accepted a request at once. To keep the test short, it
	// does so only for the first two parts.
	hasSlowUplink = alters(func(r *http.Request) {
		if part := r.URL.Query().Get("partNumber"); part == "1" || part == "2" {
			time.Sleep(time.Duration(r.ContentLength) * time.Second / 20_000)
		}
	})
)

func listsByHash(m *mock) intercept {
	m.shuffled = true
	return func(http.ResponseWriter, *http.Request) bool { return false }
}

func needsVirtualHost(*mock) intercept {
	return func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.HasPrefix(r.Host, "bucket.") {
			refuse(w, http.StatusForbidden, "PathStyleDomainForbidden")
			return true
		}
		r.URL.Path = "/bucket" + r.URL.Path
		return false
	}
}

// needsEncryption is a bucket policy. The other requests of an upload must not have the headers.
func needsEncryption(method, key string) behavior {
	return refuses(403, "AccessDenied", func(r *http.Request) bool {
		got := r.Header.Get("X-Amz-Server-Side-Encryption") + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
		if beginsObject(r) {
			return got != method+key
		}
		return got != ""
	})
}

// throttles refuses 30% of the requests, and all of them for 10 seconds in every 50.
func throttles(m *mock) intercept {
	var mu sync.Mutex // guards random
	random := rand.New(rand.NewPCG(1, 2))
	began := time.Now()
	return refuses(503, "SlowDown", func(*http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		return random.Float64() < 0.3 || time.Since(began)%(50*time.Second) < 10*time.Second
	})(m)
}

func needsEqualParts(m *mock) intercept {
	return refuses(400, "InvalidPart", func(r *http.Request) bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		parts := m.uploads[keyOf(r)]
		for number, part := range parts {
			unequal := len(part) > len(parts[1]) || len(part) < len(parts[1]) && number < len(parts)
			if unequal && isCompletion(r) {
				return true
			}
		}
		return false
	})(m)
}

// sinceWrite returns the behavior of refusing some requests for a time after their object was last written.
func sinceWrite(period time.Duration, status int, code string, matches func(*http.Request) bool) behavior {
	return func(m *mock) intercept {
		written := map[string]time.Time{} // guarded by m.mu
		return refuses(status, code, func(r *http.Request) bool {
			m.mu.Lock()
			defer m.mu.Unlock()
			if matches(r) && m.objects[keyOf(r)] != nil && time.Since(written[keyOf(r)]) < period {
				return true
			}
			if r.Method == http.MethodPut || isCompletion(r) {
				written[keyOf(r)] = time.Now()
			}
			return false
		})(m)
	}
}

func writes(r *http.Request) bool { return r.Method != http.MethodGet }

var oneWriteASecond = sinceWrite(time.Second, 429, "TooManyRequests", beginsObject)

// locks refuses to replace or delete an object for three times the archiver's retention.
func locks(status int, code string) behavior { return sinceWrite(3*keep, status, code, writes) }

// joining is the time for which a service is silent while it joins parts.
const joining = 3 * time.Minute

func joinsSlowly(m *mock) intercept {
	var begun sync.Map // the keys
	return func(w http.ResponseWriter, r *http.Request) bool {
		if !isCompletion(r) {
			return false
		}
		if _, again := begun.LoadOrStore(keyOf(r), true); again {
			refuse(w, http.StatusInternalServerError, "InternalError") // older versions of Ceph do so even after the end
			return true
		}
		time.Sleep(joining)
		m.answer(w, r)
		return true
	}
}

func joinsWhileConnected(*mock) intercept {
	return func(_ http.ResponseWriter, r *http.Request) bool {
		return isCompletion(r) && !chans.Sleep(r.Context(), joining)
	}
}

// behindAProxy gives up on a completion after 50 seconds, although the service continues.
func behindAProxy(service behavior) behavior {
	return func(m *mock) intercept {
		answer := service(m)
		return func(w http.ResponseWriter, r *http.Request) bool {
			if !isCompletion(r) {
				return false
			}
			reply, done := httptest.NewRecorder(), make(chan struct{})
			go func() {
				defer close(done)
				answer(reply, r)
			}()
			if !chans.ClosedWithin(done, 50*time.Second) {
				w.WriteHeader(http.StatusGatewayTimeout)
				return true
			}
			w.WriteHeader(reply.Code)
			w.Write(reply.Body.Bytes())
			return true
		}
	}
}
