//go:build integration && unix

package compat

import (
	"strings"

	"weensydb/internal/wire"
)

// leaseOnlyFormat is the format of 0.5.0, the last without delays and sends in transactions.
const leaseOnlyFormat = 7

// These transactions send a body that would delete an item if it were taken for a command. The keys a and b
// are in different halves of the slots.
const (
	sendInTransaction = "> begin\nOK\n> set a 0 0 1\n> x\nQUEUED\n> set b 0 0 1\n> x\nQUEUED\n> send jobs 12\n> delete guard\n"
	sendAfterDelay    = "> begin\nOK\n> after 3600000\n"
	sendBody          = "\n> send jobs 12\n> delete guard\n"
)

// refusedByRelease has the replies of a node of 0.5.0 to the new requests.
const refusedByRelease = sendInTransaction + `CLIENT_ERROR not allowed in a transaction
> commit
ABORTED 3 CLIENT_ERROR not allowed in a transaction
` + sendAfterDelay + "ERROR" + sendBody + `CLIENT_ERROR not allowed in a transaction
> commit
ABORTED 1 ERROR
> begin
OK
> nolimit
ERROR` + sendBody + `CLIENT_ERROR not allowed in a transaction
> commit
ABORTED 1 ERROR
> release jobs 1 1 1000
ERROR
> claim jobs 1000
ERROR
> peek jobs 0
ERROR
> backlog
ERROR
> holders
ERROR`

// refusedByFormat has the replies of a new node, whichever program leads.
const refusedByFormat = sendInTransaction + "QUEUED\n> commit\nABORTED 3 " + wire.ErrOldFormat + "\n" +
	sendAfterDelay + "QUEUED" + sendBody + "QUEUED\n> commit_once delayed\nABORTED 2 " + wire.ErrOldFormat + "\n" +
	"> begin\nOK\n> nolimit\nQUEUED" + sendBody + "QUEUED\n> commit\nABORTED 2 " + wire.ErrOldFormat + "\n" +
	"> release jobs 1 1 1000\n" + wire.ErrOldFormat + "\n> release jobs 1 1 0\nLOST"

// refusedByLeader has the further replies of a new node whose leader runs 0.5.0. That leader lists locks
// without their holders.
const refusedByLeader = "> claim jobs 1000\n" + wire.ErrOldFormat + "\n> claim jobs 1000 1000\n" + wire.ErrOldFormat +
	"\n> peek jobs 0\n" + wire.ErrOldFormat + "\n> backlog\n" + wire.ErrOldFormat +
	"\n> holders held\nHOLDER held 1 ...\nEND"

// answeredByLeader has the same requests, which need only a new leader.
const answeredByLeader = `> peek jobs 0
PEEKED jobs 12 ...
delete guard
> backlog jobs
BACKLOG jobs 1 0 12 0 0 ...
END
> holders held
HOLDER held 1 ...
END
> send other 12
> delete guard
SENT ...
> claim other 3600000
MESSAGE other 12 ...
delete guard`

// refuseJobs sends every new request of 0.6.0 through every node, before the switch from format 7. The first
// node must lead. No refusal may change anything.
func (m *mixedCluster) refuseJobs() {
	if m.format != leaseOnlyFormat {
		return
	}
	m.t.Helper()
	leader := m.nodes[0]
	if leader.program == m.released {
		checkTranscript(m.t, leader.memcache, "> set guard 0 0 1\n> g\nSTORED\n> send jobs 12\n> delete guard\nSENT ...")
	}
	for _, n := range m.nodes {
		transcript := refusedByRelease
		switch {
		case n.program == m.released:
		case leader.program == m.released:
			transcript = refusedByFormat + "\n" + refusedByLeader
		default:
			transcript = refusedByFormat + "\n" + answeredByLeader
		}
		const unchanged = "\n> get guard a b\nVALUE guard 0 1\ng\nEND\n> mailboxes jobs\nMAILBOX jobs 1 0 12 0\nEND"
		checkTranscript(m.t, n.memcache, transcript+unchanged)
	}
}

// useJobs repeats those requests after the switch.
func (m *mixedCluster) useJobs() {
	if m.format != leaseOnlyFormat {
		return
	}
	m.t.Helper()
	for _, n := range m.nodes {
		checkTranscript(m.t, n.memcache, answeredByLeader)
	}
	for _, n := range m.nodes {
		checkTranscript(m.t, n.memcache, sendInTransaction+"QUEUED\n> commit\nSTORED\nSTORED\nSENT\nCOMMITTED ...\n"+
			sendAfterDelay+"QUEUED"+sendBody+"QUEUED\n> commit_once delayed\nOK\nSENT\nCOMMITTED ...")
		number, token := claim(m.t, n.memcache, "jobs")
		checkTranscript(m.t, n.memcache, strings.Join([]string{"> release jobs", number, token, "3600000\nRELEASED"}, " "))
	}
	// The transaction with a request ID has sent once.
	backlog := map[int]string{2: "4 0 48 0 3", 3: "5 0 60 0 4"}[len(m.nodes)]
	checkTranscript(m.t, m.nodes[0].memcache, "> backlog jobs\nBACKLOG jobs "+backlog+" ...\nEND\n> get guard\nVALUE guard 0 1")
}
