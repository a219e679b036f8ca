//go:build integration && unix

package compat

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"weensydb/internal/testutil"
)

// activityFormat is the newest format of the first release that reports its activity.
const activityFormat = 7

// awaitActivity waits until the only new node reports all others, or that they are too old for that.
func (m *mixedCluster) awaitActivity(n *node) {
	tooOld := 0
	if m.format < activityFormat {
		tooOld = len(m.nodes) - 1
	}
	url := "http://" + n.http + "/weensydb.v1.ActivityService/GetActivity"
	testutil.Retry(m.t, func() error {
		response, err := http.Post(url, "application/json", strings.NewReader("{}"))
		must(m.t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		must(m.t, err)
		listed := strings.Count(string(body), `"address"`)
		if listed < len(m.nodes) || strings.Count(string(body), "is too old") != tooOld {
			return fmt.Errorf("the activity is %s", body)
		}
		return nil
	})
}

// awaitTop waits until top, through the only new node, says that it leaves out all nodes of 0.5.0.
func (m *mixedCluster) awaitTop(n *node) {
	if m.format != activityFormat {
		return
	}
	testutil.Retry(m.t, func() error {
		output, err := command(current, "top", "--duration=1s", "--server", n.memcache).CombinedOutput()
		if err == nil || strings.Count(string(output), "it runs a version before 0.6.0") != len(m.nodes)-1 {
			return fmt.Errorf("top: %v\n%s", err, output)
		}
		return nil
	})
}
