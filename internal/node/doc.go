// Package node is the group that makes a running server of the lower layers.
//
//	assembly         builds a single node, for package weensydb and the command
//	httpapi          the HTTP listener: routes, logins, readiness and profiles
//	httpapi/rpc      the handlers of the RPC API, which package api defines
//	httpapi/metrics  the metrics for Prometheus
//	httpapi/console  the web console
//
// The settings of a node are in backend/config, and what a single node shares with a member of a cluster is in
// server/host. The group may import archive and all layers below it. Package assembly must not import cluster or
// httpapi, because every program that embeds the database would link their libraries.
package node
