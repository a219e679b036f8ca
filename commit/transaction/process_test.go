package transaction_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weensydb/client"
	"weensydb/commit/transaction"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// errandRole makes the test binary another program, which does an errand.
const errandRole = testutil.Role[errand]("WEENSYDB_TRANSACTION_ERRAND")

// An errand is what a process is there for. It passes through the environment as JSON.
type errand struct {
	// It is a coordinator, whose log is in Dir. It transfers 1 from the first server to the
	// second; or it transfers for ever, in both directions, and prints a line each time; or it does
	// nothing but wait until what was left behind is ended.
	Dir     string
	Servers []string
	Busy    bool
	Settle  bool
	Dies    int  // after so many steps it kills itself; never if 0
	Hasty   bool // broken: it commits a branch as soon as that is prepared
}

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	testutil.ParallelInPlainRun(6)
	dbtest.ServerMain()
	errandRole.Main(errand.coordinate)
	goleak.VerifyTestMain(m)
}

// A server is a WeensyDB in a process of its own, and a client of it.
type server struct {
	*client.Client
	process *dbtest.Server
}

// startServer starts a server whose account has this balance.
func startServer(t *testing.T, balance int) *server {
	t.Helper()
	process := dbtest.StartServer(t)
	s := &server{dbtest.Connect(t, client.Config{Addr: process.Addr}), process}
	check(t, s.Set(t.Context(), "account", strconv.AppendInt(nil, int64(balance), 10)))
	return s
}

// coordinate is the coordinator's process.
func (e errand) coordinate() error {
	var life mortal
	life.left.Store(int64(e.Dies))
	fs, err := wal.Dir(e.Dir)
	if err != nil {
		return err
	}
	resources, dbs := map[string]transaction.Resource{}, []watched{}
	for i, addr := range e.Servers {
		cl, err := client.Open(client.Config{Addr: addr})
		if err != nil {
			return err
		}
		defer cl.Close()
		dbs = append(dbs, watched{cl, &life})
		resources[string(rune('a'+i))] = transaction.On(dbs[i])
	}
	m, err := transaction.Open(transaction.Config{
		Resources: resources, Poll: 5 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	}.On(watchedDisk{fs, &life}))
	if err != nil {
		return err
	}
	move := func(amount int) error {
		return m.Commit(context.Background(),
			transaction.Branch{Resource: "a", Prepare: e.add(dbs[0], -amount)}, transaction.Branch{Resource: "b", Prepare: e.add(dbs[1], amount)})
	}
	switch {
	case e.Settle:
		err = settled(dbs)
	case e.Busy:
		err = busy(move)
	default:
		err = move(1)
	}
	return errors.Join(err, m.Close())
}

// busy moves amounts, some at a time, until one of them fails.
func busy(move func(amount int) error) error {
	failed := make(chan error)
	for amount := -3; amount <= 3; amount += 2 {
		go func() {
			for {
				if err := move(amount); err != nil {
					failed <- err
					return
				}
				fmt.Println("moved", amount)
			}
		}()
	}
	return <-failed
}

func (e errand) add(db watched, amount int) func(context.Context, string) error {
	if !e.Hasty {
		return add(db, amount)
	}
	return func(ctx context.Context, id string) error {
		if err := add(db, amount)(ctx, id); err != nil {
			return err
		}
		return db.CommitPrepared(ctx, id)
	}
}

// settled waits until nothing is prepared.
func settled(dbs []watched) error {
	for _, db := range dbs {
		for {
			left, err := db.Prepared(context.Background())
			if err != nil {
				return err
			}
			if len(left) == 0 {
				break
			}
			time.Sleep(time.Millisecond)
		}
	}
	return nil
}

// mortal ends the process after so many steps.
type mortal struct{ left atomic.Int64 }

func (m *mortal) step() {
	if m.left.Add(-1) != 0 {
		return
	}
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Kill()
	}
	select {}
}

// watched is a database before and after each of whose calls there is a step.
type watched struct {
	*client.Client
	life *mortal
}

func (w watched) Prepare(ctx context.Context, id string, keys []string, f func(*client.Tx) error) error {
	w.life.step()
	defer w.life.step()
	return w.Client.Prepare(ctx, id, keys, f)
}

func (w watched) CommitPrepared(ctx context.Context, id string) error {
	w.life.step()
	defer w.life.step()
	return w.Client.CommitPrepared(ctx, id)
}

func (w watched) AbortPrepared(ctx context.Context, id string) error {
	w.life.step()
	defer w.life.step()
	return w.Client.AbortPrepared(ctx, id)
}

// watchedDisk has a step before each sync of a file.
type watchedDisk struct {
	wal.FS
	life *mortal
}

type watchedFile struct {
	wal.File
	life *mortal
}

func (d watchedDisk) Open(name string) (wal.File, error) {
	f, err := d.FS.Open(name)
	return watchedFile{f, d.life}, err
}

func (d watchedDisk) Create(name string) (wal.File, error) {
	f, err := d.FS.Create(name)
	return watchedFile{f, d.life}, err
}

func (f watchedFile) Sync() error {
	f.life.step()
	return f.File.Sync()
}
