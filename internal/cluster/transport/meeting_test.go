package transport

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/cluster/group"
)

func TestVisitorsAreBounded(t *testing.T) {
	var vs visitors
	for i := range 2 * maxVisitors {
		vs.meet(visitor{uint64(i % 2), fmt.Sprint(i)})
	}
	vs.meet(visitor{1, strings.Repeat("x", maxAddress+1)})
	met := vs.meet(visitor{1, "1023"})
	if len(vs.all) != maxVisitors || len(met) != maxKnown || met[0] != "1021" || met[1] != "1019" {
		t.Errorf("%d visitors are remembered, and the last one meets %q", len(vs.all), met)
	}
}

func TestLongestAnswerToASearchFits(t *testing.T) {
	address := strings.Repeat("x", maxAddress)
	answer, err := json.Marshal(hello{
		Identity: group.Identity{Cluster: math.MaxUint64, Database: math.MaxUint64, Address: address}, Nonce: math.MaxUint64,
		Known: slices.Repeat([]string{address}, maxKnown), Referrals: slices.Repeat([]string{address}, maxReferrals),
	})
	if err != nil || len(answer) > maxHello {
		t.Errorf("%d bytes (%v)", len(answer), err)
	}
}
