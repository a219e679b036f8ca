package serve

import (
	"io"
	"os"

	"weensydb/internal/cli/exit"
)

// TetherVariable is the environment variable that makes the server exit at the end of its standard
// input. "cluster demo" sets it, so that its nodes end with it on every system, even if it is killed.
const TetherVariable = "WEENSYDB_DEMO_NODE"

func followTether(stdin io.Reader) {
	if os.Getenv(TetherVariable) == "" {
		return
	}
	go func() {
		io.Copy(io.Discard, stdin)
		os.Exit(exit.CodeRefused)
	}()
}
