// Command weensydb is the WeensyDB server, its command-line client and its
// maintenance tools. Run "weensydb --help" for the list of commands.
package main

import "weensydb/internal/cli"

func main() { cli.Main() }
