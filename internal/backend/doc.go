// Package backend is the contract between the front ends, which are sessions, RPC and the embedded
// API, and whatever executes their requests. It also holds what all front ends must agree on: the
// properties of each operation, the Rules of a request, the meaning of each status, and the blocking call.
//
// Requests, queries and their results are plain data, and every call may be answered later. A
// Backend can therefore stand for a database on another machine.
//
// # Layer
//
// The subpackages are the settings, policies and reports that apply to all front ends:
//
//	config     the settings of a node, their defaults and their checks
//	admission  limits on connections and memory, overload, and the order of writes
//	auth       users, rights and TLS
//	audit      the audit log
//	watch      delivering changes to watchers
//	logpage    pages of the log, for archivers
//	health     health conditions and their rules
//	counters   statistics
//	activity   recent requests, summed over nodes
//
// Rules (rules.go) decide for every front end which requests are accepted; wire only says what a protocol can carry.
// Package config explains how to add a setting. The health conditions of one node are in health/local.go, which also
// names their metrics, and those of a cluster are in health/rules.go.
//
// The group may import storage, wire and base. It knows no socket of a client, and no implementation of Backend.
package backend
