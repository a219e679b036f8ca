// Package stepserver is a small server for the WeensyDB dialect in eight steps. Steps 1
// to 7 each have a concurrency bug that the next step fixes. Package misbehave has the
// clients that expose them, and docs/lab-server.md describes both.
//
// Read step1.go to step8.go in order. Each has only the functions that change, and
// server.go combines them. The other files are the same for all steps: table.go is the
// hash table, execute.go has the commands, conn.go reads and writes, and waits.go records
// what each connection is waiting for. session.go is a client.
package stepserver
