//go:build !unix

package exit

// AbortOnCrash does nothing. On Windows, Go ends a panic with code 2 at every traceback level.
func AbortOnCrash() {}
