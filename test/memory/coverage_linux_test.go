//go:build integration

package memory

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/assembly"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/node/httpapi/rpc"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func allRequests() (all []request) {
	for _, l := range slices.Concat(textLoads(), httpLoads()) {
		for _, r := range l.rows {
			all = append(all, r.request)
		}
	}
	return all
}

// TestEveryOperationHasARow compares the table with the server's own lists.
func TestEveryOperationHasARow(t *testing.T) {
	requests := allRequests()
	t.Run("commands", func(t *testing.T) { checkCommands(t, requests) })
	t.Run("queries", func(t *testing.T) { checkQueries(t, requests) })
	t.Run("routes", func(t *testing.T) { checkRoutes(t, requests) })
}

func checkCommands(t *testing.T, requests []request) {
	numbers := strings.NewReplacer(clientPosition, "1", memoryLimit, "64")
	covered := map[wire.Op]bool{}
	for _, r := range requests {
		if r.via != viaText && r.via != viaBinary {
			continue
		}
		parser := wire.Parser{Dialect: wire.Memcache, MaxItemSize: 1 << 20}
		var parsed wire.Request
		for input := []byte(numbers.Replace(r.data)); len(input) > 0; {
			n, ok := parser.Next(input, &parsed)
			if n == 0 && !ok {
				t.Fatalf("%.40q is incomplete", r.data)
			}
			input = input[n:]
			covered[parsed.Op] = covered[parsed.Op] || ok
			if ok && parsed.Op == wire.Protocol {
				parser.Dialect = wire.Dialect(parsed.Delta)
			}
		}
	}
	for op := wire.Op(0); op.Valid(); op++ {
		if !covered[op] {
			t.Errorf("no row sends the command %v (wire.Op %d)", op, uint8(op))
		}
	}
}

// checkQueries takes a kind to exist if an engine answers it.
func checkQueries(t *testing.T, requests []request) {
	db, err := assembly.Open(config.Settings{Cache: true, Weensy: []string{"127.0.0.1:0"}}, nil)
	testutil.Must(t, err)
	defer db.Close()
	for i := range 256 {
		q := backend.Query{Kind: backend.Kind(i), Memory: 64 << 20}
		db.Host().Direct().Query(&q, new(backend.Ticket))
		asks := func(r request) bool { return slices.Contains(r.queries, q.Kind) }
		// Only a shard asks for an Item, within the memory of a watch's catch-up. An UnorderedPage is between releases.
		fromClients := q.Kind != backend.Item && q.Kind != backend.UnorderedPage
		if fromClients && !errors.Is(q.Err, errors.ErrUnsupported) && !slices.ContainsFunc(requests, asks) {
			t.Errorf("no row makes a query of backend.Kind %d", i)
		}
	}
}

func checkRoutes(t *testing.T, requests []request) {
	mux := http.NewServeMux()
	for _, pattern := range httpapi.Patterns() {
		mux.Handle(pattern, http.NotFoundHandler())
	}
	covered := map[string]bool{}
	for _, r := range requests {
		if r.path != "" {
			_, pattern := mux.Handler(httptest.NewRequest(http.MethodGet, r.path, nil))
			covered[pattern], covered[r.path] = true, true
		}
	}
	for _, route := range slices.Concat(httpapi.Patterns(), rpc.Procedures()) {
		if !covered[route] {
			t.Errorf("no row requests %s", route)
		}
	}
}
