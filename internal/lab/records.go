package lab

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"weensydb/internal/lab/models/paxos"
	"weensydb/internal/protocols/byzantine"
	"weensydb/machine"
)

// The functions of this file name the records of a log in a trace; see sim.Scenario.DescribeRecord.

// commitRecord names a record of two-phase commit after the state that it logs.
func commitRecord(_ machine.NodeID, record []byte) string {
	var logged struct{ State string }
	switch {
	case json.Unmarshal(record, &logged) == nil:
		return logged.State
	case string(record) == noRecord: // of the decision store
		return "record deleted"
	}
	return string(record)
}

func paxosRecord(node machine.NodeID, record []byte) string {
	ballot, accepted := paxos.ReadRecord(record)
	_, err := strconv.Atoi(string(node))
	switch isAcceptor := err == nil; {
	case !isAcceptor:
		return fmt.Sprint("ballot ", ballot)
	case accepted.Ballot == ballot:
		return "accepted " + accepted.String()
	}
	return fmt.Sprint("promised ", ballot)
}

// membershipRecord names the records of the locks and elections that need a majority.
func membershipRecord(_ machine.NodeID, record []byte) string {
	var logged struct {
		Life, Epoch uint64
		Leader      string
		View        struct{ Members []string }
	}
	switch {
	case json.Unmarshal(record, &logged) != nil:
		return string(record)
	case logged.View.Members != nil:
		return "view of " + strings.Join(logged.View.Members, ", ")
	case logged.Epoch > 0:
		return fmt.Sprintf("epoch %d, leader %s", logged.Epoch, logged.Leader)
	}
	return fmt.Sprint("incarnation ", logged.Life)
}

func pbftRecord(_ machine.NodeID, record []byte) string { return byzantine.DescribeRecord(record) }
