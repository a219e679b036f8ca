package transaction_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"weensydb"
	"weensydb/commit/transaction"
)

// A Folder is a store of one's own that can prepare: a file is written under the ID of the
// transaction, and gets its name when that is committed. To rename is atomic.
type Folder string

const preparedSuffix = ".prepared"

// Create returns the Prepare of a Branch that makes a file.
func (f Folder) Create(name, text string) func(context.Context, string) error {
	return func(_ context.Context, id string) error {
		file, err := os.Create(f.path(name + "." + id + preparedSuffix))
		if err != nil {
			return err
		}
		_, err = file.WriteString(text)
		return errors.Join(err, file.Sync(), file.Close(), f.sync())
	}
}

// Commit gives the file its name.
func (f Folder) Commit(_ context.Context, id string) error {
	return f.each("."+id+preparedSuffix, func(path, name string) error { return os.Rename(path, f.path(name)) })
}

// Abort removes the file.
func (f Folder) Abort(_ context.Context, id string) error {
	return f.each("."+id+preparedSuffix, func(path, _ string) error { return os.Remove(path) })
}

// Prepared lists the IDs.
func (f Folder) Prepared(context.Context) (ids []string, err error) {
	err = f.each(preparedSuffix, func(_, name string) error {
		ids = append(ids, strings.TrimPrefix(filepath.Ext(name), "."))
		return nil
	})
	return ids, err
}

// each calls do with the path of every file whose name ends so, and with the rest of its name.
func (f Folder) each(suffix string, do func(path, name string) error) error {
	files, err := os.ReadDir(string(f))
	for _, file := range files {
		if name, ok := strings.CutSuffix(file.Name(), suffix); ok {
			err = errors.Join(err, do(f.path(file.Name()), name))
		}
	}
	return errors.Join(err, f.sync())
}

func (f Folder) path(name string) string { return filepath.Join(string(f), name) }

// sync makes names outlast a crash.
func (f Folder) sync() error {
	if runtime.GOOS == "windows" { // it cannot sync a directory that os.Open has opened
		return nil
	}
	dir, err := os.Open(string(f))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// An order is in the database if, and only if, there is an invoice in the folder.
func Example_ownStore() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "example")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	db, err := weensydb.Open(weensydb.Config{Dir: filepath.Join(dir, "db"), Memory: 64 << 20, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	invoices := Folder(dir)
	m, err := transaction.Open(transaction.Config{
		Dir:       filepath.Join(dir, "transactions"),
		Resources: map[string]transaction.Resource{"orders": transaction.On(db), "invoices": invoices},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer m.Close()

	order := func(name string) error {
		return m.Commit(ctx,
			transaction.Branch{Resource: "invoices", Prepare: invoices.Create(name+".txt", "3 crates of oranges")},
			transaction.Branch{Resource: "orders", Prepare: func(ctx context.Context, id string) error {
				return db.Prepare(ctx, id, []string{name}, func(tx *weensydb.Tx) error {
					if _, err := tx.Get(name); !errors.Is(err, weensydb.ErrNotFound) {
						return errors.Join(err, fmt.Errorf("there is an %s", name))
					}
					return tx.Set(name, []byte("oranges"))
				})
			}})
	}
	fmt.Println(order("order-1"))
	fmt.Println(errors.Is(order("order-1"), transaction.ErrAborted)) // there is one of this name
	text, err := os.ReadFile(invoices.path("order-1.txt"))
	fmt.Println(string(text), err)
	// Output:
	// <nil>
	// true
	// 3 crates of oranges <nil>
}
