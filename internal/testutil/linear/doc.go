// Package linear checks that what concurrent clients saw of a server is linearizable.
//
// A test sends each [Op] with [Op.Encode], reads its reply with [Op.ReadAnswer], and adds
// both to a [History]. [History.Check] then searches for one order of the requests,
// consistent with real time, in which a sequential model gives every reply that was
// seen. A history may span crashes of the server. [CheckLocks] does the same for locks.
//
// The model and the protocol code are written from the protocol documents and share no
// code with the server, so that a defect there cannot hide itself.
package linear
