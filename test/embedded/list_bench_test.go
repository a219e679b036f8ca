package embedded

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/node/assembly"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// linksPerUser items have each prefix of userPrefix.
const linksPerUser = 1000

func userPrefix(user int) string { return fmt.Sprintf("user:%06d:", user) }

func linkKey(i int) string {
	return fmt.Sprintf("%slink:%04d", userPrefix(i/linksPerUser), i%linksPerUser)
}

func count(b *testing.B, db *weensydb.DB, r weensydb.Range) (n int) {
	for _, err := range db.List(b.Context(), r) {
		if err != nil {
			b.Fatal(err)
		}
		n++
	}
	return n
}

// BenchmarkOrdered shows how the costs grow with the database. Its items were stored in random order.
func BenchmarkOrdered(b *testing.B) {
	for _, items := range []int{200_000, 2_000_000} {
		b.Run(fmt.Sprint(items), func(b *testing.B) {
			db, value := dbtest.Open(b, weensydb.Config{Cache: true, Memory: 1 << 30}), make([]byte, 100)
			for _, i := range rand.Perm(items) {
				testutil.Must(b, db.Set(b.Context(), linkKey(i), value))
			}
			benchmarkOrdered(b, db, items/linksPerUser)
		})
	}
}

func benchmarkOrdered(b *testing.B, db *weensydb.DB, users int) {
	table := (*assembly.DB)(db).Local().Table()
	var prefixes []string
	for user := range users {
		prefixes = append(prefixes, userPrefix(user))
	}
	b.Run("first page", func(b *testing.B) {
		for b.Loop() {
			table.DropOrder()
			count(b, db, weensydb.Range{Prefix: prefixes[0], Limit: 20})
		}
	})
	b.Run("build", func(b *testing.B) {
		for b.Loop() {
			table.DropOrder()
			table.KeepOrder([]string{"user:"})
			for table.TendOrder() {
			}
		}
		b.ReportMetric(float64(table.Stats().OrderBytes)/float64(users*linksPerUser), "bytes/key")
	})
	for name, r := range map[string]weensydb.Range{"page": {Limit: 20}, "reverse page": {Limit: 20, Reverse: true}, "range": {}} {
		b.Run(name, func(b *testing.B) {
			table.KeepOrder([]string{"user:"})
			for table.TendOrder() {
			}
			for b.Loop() {
				r.Prefix = prefixes[rand.IntN(users)]
				count(b, db, r)
			}
		})
	}
	b.Run("delete", func(b *testing.B) {
		var took time.Duration
		for value := make([]byte, 100); b.Loop(); {
			user, began := rand.IntN(users), time.Now()
			db.DeletePrefix(b.Context(), prefixes[user])
			took += time.Since(began)
			for i := range linksPerUser {
				testutil.Must(b, db.Set(b.Context(), linkKey(user*linksPerUser+i), value))
			}
		}
		b.ReportMetric(float64(took)/float64(b.N), "ns/op")
	})
}

// BenchmarkListFull lists a database that has no free memory, and keys that compress badly.
func BenchmarkListFull(b *testing.B) {
	db := dbtest.Open(b, weensydb.Config{Cache: true, NoEviction: true, Memory: 400 << 20})
	items := 0
	for value := make([]byte, 100); db.Set(b.Context(), fmt.Sprintf("session:%016x%016x", rand.Uint64(), rand.Uint64()), value) == nil; {
		items++
	}
	for b.Loop() {
		(*assembly.DB)(db).Local().Table().DropOrder()
		if n := count(b, db, weensydb.Range{}); n != items {
			b.Fatalf("listed %d of %d items", n, items)
		}
	}
	b.ReportMetric(float64(items), "items")
}
