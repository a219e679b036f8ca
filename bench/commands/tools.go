//go:build linux

package main

import (
	"net"

	"weensydb/bench/rival"
)

// A tool is a command-line program with its server.
type tool struct {
	server  rival.Rival
	program string
	args    func(addr string, command []string) []string // adds the flags that select the server

	itemFormat string // of an item in the input of load, given the key, the value and their lengths
	load       string // reads items from standard input
	save       string // writes all items to the file that follows it
	loadsSaved bool   // load accepts the output of save
}

func weensyTool(name string, programs rival.Programs) tool {
	return tool{
		server:     programs.Weensy(name),
		program:    programs.WeensyDB,
		args:       func(addr string, command []string) []string { return append(command, "--server", addr) },
		itemFormat: `{"key":"%[1]s","value":"%[2]s"}` + "\n",
		load:       "import",
		save:       "export",
		loadsSaved: true,
	}
}

func valkeyTool(programs rival.Programs, cli string) tool {
	durable := []string{"--appendonly", "yes", "--appendfsync", "always"}
	noDelay := []string{"--repl-diskless-sync-delay", "0"} // by default, --rdb waits five seconds for further replicas
	return tool{
		server:  programs.ValkeyServer("Valkey", append(durable, noDelay...)...),
		program: cli,
		args: func(addr string, command []string) []string {
			host, port, _ := net.SplitHostPort(addr)
			return append([]string{"-h", host, "-p", port}, command...)
		},
		itemFormat: "*3\r\n$3\r\nSET\r\n$%[3]d\r\n%[1]s\r\n$%[4]d\r\n%[2]s\r\n",
		load:       "--pipe",
		save:       "--rdb",
	}
}
