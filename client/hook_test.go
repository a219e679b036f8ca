package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil/dbtest"
)

// A journal is a Hook that records operations as they end.
type journal []string

func (j *journal) Start(_ context.Context, op string, keys []string) func(error) {
	return func(err error) { *j = append(*j, fmt.Sprintf("%s %s: %v", op, strings.Join(keys, " "), err)) }
}

func (j *journal) want(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(*j, want) {
		t.Errorf("the hook saw %q, want %q", *j, want)
	}
	*j = nil
}

func TestHook(t *testing.T) {
	ctx, j := t.Context(), new(journal)
	embedded := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Durability: "none", Hook: j})
	for _, db := range []database{embedded, openWith(t, client.Config{Addr: openServer(t).MemcacheAddr(), Hook: j})} {
		for _, o := range append(dbtest.OperationsOn("k"), dbtest.OperationsOn("bad\n")...) {
			err := o.Call(ctx, db)
			j.want(t, fmt.Sprintf("%s %s: %v", o.Name, o.Key, err))
		}
		for range db.List(ctx, client.Range{Prefix: "k"}) {
		}
		j.want(t, "List k: <nil>")
		mutex := db.Mutex("m")
		mutex.TTL = time.Hour
		grant, err := mutex.Lock(ctx)
		must(t, err)
		_, err = client.Fetch(ctx, db, "f", 0, returning("v"))
		must(t, errors.Join(err, grant.Unlock(ctx), db.Ping(ctx)))
		j.want(t, "lock m: <nil>", "Fetch f: <nil>", "FetchStore f: <nil>", "unlock m: <nil>", "Ping : <nil>")
	}
}
