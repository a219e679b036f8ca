// Fileservice is a remote file read: one interface, called in process, over a Unix socket, or over
// TCP through WeensyDB's name service. See README.md.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
)

const usage = `usage:
  fileservice serve -dir DIR (-socket PATH | -name NAME [-listen ADDR] [-db ADDR])
  fileservice read (-dir DIR | -socket PATH | -name NAME [-db ADDR]) FILE
  fileservice crash`

// options are the flags of all commands.
type options struct {
	dir, socket, name, listen, db string
	bug                           bool
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "fileservice:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 0 {
		return errors.New(usage)
	}
	var o options
	flags := flag.NewFlagSet("fileservice "+args[0], flag.ExitOnError)
	flags.StringVar(&o.dir, "dir", "", "the directory with the files")
	flags.StringVar(&o.socket, "socket", "", "the path of a Unix socket")
	flags.StringVar(&o.name, "name", "", "the name of the service")
	flags.StringVar(&o.listen, "listen", "127.0.0.1:0", "the TCP address to listen on and register")
	flags.StringVar(&o.db, "db", cmp.Or(os.Getenv("WEENSYDB_SERVER"), "127.0.0.1:11211"), "the address of WeensyDB")
	flags.BoolVar(&o.bug, "bug", false, "make the service crash in the middle of a large file")
	flags.Parse(args[1:])

	switch {
	case args[0] == "serve" && flags.NArg() == 0 && o.dir != "" && oneOf(o.socket, o.name):
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		return serve(ctx, o)
	case args[0] == "read" && flags.NArg() == 1 && oneOf(o.dir, o.socket, o.name):
		files, release, err := bind(o)
		if err != nil {
			return err
		}
		defer release()
		return copyFile(context.Background(), os.Stdout, files, flags.Arg(0))
	case args[0] == "crash" && len(args) == 1:
		self, err := os.Executable()
		if err != nil {
			return err
		}
		return crash(os.Stdout, func(args ...string) *exec.Cmd { return exec.Command(self, args...) })
	}
	return errors.New(usage)
}

// oneOf reports whether exactly one of the values is set.
func oneOf(values ...string) bool {
	set := 0
	for _, v := range values {
		if v != "" {
			set++
		}
	}
	return set == 1
}
