package server

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unsafe"
)

// A parked session serves another connection next, so each of its fields must be in one of these lists.
// State that has to outlive a request belongs in idleState instead. A struct is listed whole or by its fields.
var (
	// These are zero in a parked session, because Session.atRest requires it or sessionPool resets them.
	zeroAtRest = strings.Fields(`
		idle wake ending blocked pending activity laterKey tx lastRequest login client
		in.buf in.start in.eof out.buf out.taken out.stream out.flushing out.held
		out.muted out.unaware out.closed out.mutedAt
		account.held account.total account.credit account.claim account.interrupt
		routing.direct routing.stalled routing.cutOff
		routing.delayed routing.shed routing.window routing.gatherWait
		routing.chain.input routing.chain.oldInput`)

	// These are empty slices in a parked session.
	emptyAtRest = strings.Fields(`out.marks routing.chain.windows routing.pages meter.pending`)

	// These are the same for all connections, or sessionPool.resume sets them.
	setOnResume = strings.Fields(`env rules ticket parser out.account out.stable account.buffers meter.stats meter.tally`)

	// These are written before they are read in each request or turn, or are reset when it ends.
	perRequest = strings.Fields(`
		req op res number relaysQuiet workLeft turnTime prefetcher entry routing.proof routing.relative routing.quietRun
		account.missing account.acquired account.revoked
		meter.polled meter.received meter.unread meter.forwardStart
		meter.running meter.run meter.last meter.counted meter.counts meter.open`)

	// Only the differences of these matter, or they are hints that cannot change a reply.
	harmlessAtRest = strings.Fields(`served in.full out.base out.free account.moved meter.skip meter.forwarding`)
)

func TestSessionFieldsAtRest(t *testing.T) {
	listed := slices.Concat(zeroAtRest, emptyAtRest, setOnResume, perRequest, harmlessAtRest)
	var found []string
	var visit func(prefix string, of reflect.Type)
	visit = func(prefix string, of reflect.Type) {
		for field := range of.Fields() {
			path := prefix + field.Name
			hasListedFields := slices.ContainsFunc(listed, func(p string) bool { return strings.HasPrefix(p, path+".") })
			switch {
			case slices.Contains(listed, path):
				found = append(found, path)
			case hasListedFields:
				visit(path+".", field.Type)
			default:
				t.Errorf("Session.%s would pass from one connection to the next: move it to idleState, "+
					"or check or reset it at rest and list it here", path)
			}
		}
	}
	visit("", reflect.TypeFor[Session]())
	if len(found) != len(listed) {
		t.Errorf("%d fields are listed, but only these exist: %v", len(listed), found)
	}
}

// checkParked verifies zeroAtRest and emptyAtRest. The tests that park sessions call it each time.
func checkParked(s *Session) error {
	for _, path := range slices.Concat(zeroAtRest, emptyAtRest) {
		field := reflect.ValueOf(s).Elem()
		for name := range strings.SplitSeq(path, ".") {
			field = field.FieldByName(name)
		}
		empty := slices.Contains(emptyAtRest, path) && field.Len() == 0
		if !empty && !field.IsZero() {
			return fmt.Errorf("a parked session keeps %s: %v", path, field)
		}
	}
	return nil
}

func TestIdleStateStaysSmall(t *testing.T) {
	if size := unsafe.Sizeof(idleState{}); size > 40 {
		t.Errorf("an idleState has %d bytes, and every idle connection pays for them", size)
	}
}
