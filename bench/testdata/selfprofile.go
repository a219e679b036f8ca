// profile.sh adds this file to cmd/weensydb, to profile the commands that have no --pprof.
package main

import (
	"bytes"
	"fmt"
	"os"
	"runtime/pprof"
	"slices"
	"time"
)

// profileDir is set by the linker.
var profileDir string

func init() {
	isProxy := slices.Contains(os.Args, "proxy")
	isRestore := slices.Contains(os.Args, "restore")
	if isProxy || isRestore {
		go profileInPieces()
	}
}

// profileInPieces writes a file twice a second, because the command can exit at any time.
func profileInPieces() {
	for i := 0; ; i++ {
		var piece bytes.Buffer
		must(pprof.StartCPUProfile(&piece))
		time.Sleep(500 * time.Millisecond)
		pprof.StopCPUProfile()
		name := fmt.Sprintf("%s/%d-%d", profileDir, os.Getpid(), i)
		must(os.WriteFile(name, piece.Bytes(), 0o644))
		must(os.Rename(name, name+".prof"))
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
