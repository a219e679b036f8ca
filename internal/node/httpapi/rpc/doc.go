// Package rpc implements the services of package api on the database of this process. Package
// httpapi authenticates a request, and passes it here.
//
// Each method has a row in procedures. Its handler validates its message, passes it through the Server's
// access rules, and translates it into the same store.Request as any other protocol. runUnary and runStream
// surround it with what all calls share, and call.execute waits until its result is stable. Every error
// carries an api.Failure, which says whether the call may have had an effect.
package rpc
