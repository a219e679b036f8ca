// Package naming is a name service: servers register their addresses under a name, and clients
// resolve the name, watch it, or let a Transport send their HTTP requests to one of its servers.
// It works with a *client.Client and with an embedded *weensydb.DB.
//
// A server registers its address and load. The lease renews itself, and expires if the process dies:
//
//	r, err := naming.Register(ctx, db, "files", naming.Endpoint{Addr: "10.0.0.7:8080"})
//	...
//	defer r.Deregister(context.Background())
//
// A client uses the name as the host of a URL:
//
//	transport := &naming.Transport{DB: db}
//	defer transport.Close()
//	resp, err := (&http.Client{Transport: transport}).Get("http://files/motd")
//
// A service is stored under the prefix services/NAME/. Registering needs the write right there, and
// resolving the read right; otherwise the error is client.ErrDenied. A cache has no leases, and
// fails with client.ErrNoLog.
package naming

import (
	"context"
	"iter"
	"math"
	"time"

	"weensydb/client"
	"weensydb/internal/clients/registry"
)

// DB is a database that holds names: a *client.Client or a *weensydb.DB.
type DB interface {
	Coordinator() client.Coordinator
	Locks(ctx context.Context, prefix string) ([]client.HeldLock, error)
	GetMulti(ctx context.Context, keys ...string) (map[string]client.Item, error)
	Set(ctx context.Context, key string, value []byte, options ...client.Option) error
	Delete(ctx context.Context, key string) error
	Watch(ctx context.Context, prefix string, options ...client.WatchOption) iter.Seq2[client.Event, error]
}

// An Endpoint is one server of a service.
type Endpoint struct {
	// Addr is "host:port" or "unix:/path", in at most 140 ASCII characters without spaces.
	Addr string

	// Load is how busy the server is; lower is better. The number of requests in progress is a good measure.
	Load uint32

	// TTL is, for Register, how long the endpoint stays registered after its last renewal: from
	// 100 ms to 24 hours, or 0 for 10 s. In results it is what is left of the lease.
	TTL time.Duration
}

// A Service is a name with its endpoints, least loaded first.
type Service struct {
	Name      string
	Endpoints []Endpoint
}

// ErrInvalid means that a name, an address or a TTL is not valid. A name has 1 to 100 ASCII
// letters, digits, dots, hyphens and underscores, and is case-sensitive.
var ErrInvalid = registry.ErrInvalid

// Resolve returns the endpoints of a name, least loaded first. It is not an error if there are none.
func Resolve(ctx context.Context, db DB, name string) ([]Endpoint, error) {
	endpoints, err := registry.Resolve(ctx, db, name)
	return convert(endpoints), err
}

// List returns the services that have endpoints and whose names begin with prefix, in order of their names.
func List(ctx context.Context, db DB, prefix string) ([]Service, error) {
	found, _, err := registry.List(ctx, db, prefix, "", math.MaxInt)
	var services []Service
	for _, s := range found {
		services = append(services, Service{s.Name, convert(s.Endpoints)})
	}
	return services, err
}

// Watch yields the endpoints of a name, and again whenever one is added, is removed, expires or
// changes its load. Changes in quick succession may be reported together. While the database is
// unavailable, Watch waits.
//
// Unless the loop is left, the last pair is an error: ErrInvalid, client.ErrNoLog, client.ErrDenied,
// client.ErrAuth, client.ErrClosed or that of ctx.
func Watch(ctx context.Context, db DB, name string) iter.Seq2[[]Endpoint, error] {
	return func(yield func([]Endpoint, error) bool) {
		for endpoints, err := range registry.Watch(ctx, db, name) {
			if err != nil && ctx.Err() == nil && !registry.Permanent(err) {
				continue
			}
			if !yield(convert(endpoints), err) || err != nil {
				return
			}
		}
	}
}

func convert(from []registry.Endpoint) (to []Endpoint) {
	for _, e := range from {
		to = append(to, Endpoint(e))
	}
	return to
}
