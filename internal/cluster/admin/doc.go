// Package admin is the administrative protocol of a cluster, and its client. It does not depend on the node.
//
// Administrators, joining nodes and members call operations on the cluster port. A call takes these steps:
//
//  1. Operation.Call puts a typed request into a Call, and a Client sends it to any node.
//  2. That node reads it with ParseCall, audits it, and forwards it to the Place in the operation's Row.
//  3. The node at that place runs the function that it has registered with Operation.Handle.
//  4. The typed reply returns the same way. It may come with an Error.
//
// operations.go lists the operations, and only released.go knows their JSON. A new operation needs its types and
// its row in operations.go, and a handler in the node's operations.go. A node that lacks it fails with ErrUnsupported.
//
// Creation, Upload and Restore are procedures of many calls.
package admin
