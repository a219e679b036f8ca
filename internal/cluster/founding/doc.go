// Package founding decides what a node with an empty directory does: join a cluster, found one
// together with other empty nodes, or wait. It is a pure state machine.
//
// A node works in rounds, one at a time. It asks every address in its list who is there, and
// passes the answers to Machine.Step. Meanwhile it answers others with Machine.State. There is no
// coordinator, and no timeout decides anything.
//
//  1. A node that finds a member of a cluster does not found one.
//  2. Every address must answer, because a silent one may belong to a member. All must be empty
//     nodes with the same settings, and there must be enough of them. They form the node's Plan.
//  3. When all nodes of the Plan report that Plan, the node stores it as its pledge.
//  4. When all have pledged it, the node becomes a member of the cluster that the Plan describes.
//     The cluster's ID is a hash of the Plan, so all that get here write the same first snapshot.
//  5. A node that finds a member of the cluster that it has pledged becomes a member in the same
//     way, also after a crash. No other node may take a founder's place: after the loss of its
//     disk, a founder would have forgotten its votes. It joins under a new ID.
//  6. A node keeps asking the nodes of its pledge, even if its list no longer has them, until it
//     finds their disks elsewhere or other nodes at their addresses.
//
// A Plan names processes, which never return, and rounds do not overlap. So the Plans of all nodes
// are ordered in time, and by rule 6 a later one covers the machines of an earlier one. A member
// never reports a Plan again, so no later Plan passes rule 4 while a member survives.
//
// Settings are constant within a process. When a permit of "weensydb cluster create" begins or ends,
// the node therefore continues as a new process with the same Record; see Machine.Restart. Rule 5
// needs no permit, so a cluster that has one member completes without the command.
//
// A node cannot wait for a member that it has never heard of. If a list omits nodes that are down,
// as a DNS name may, and enough other nodes are empty, they look exactly like a new cluster.
package founding
