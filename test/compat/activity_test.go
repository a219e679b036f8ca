//go:build integration && unix

package compat

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"weensydb/internal/testutil"
)

// awaitActivity waits until the only new node reports all others.
func (m *mixedCluster) awaitActivity(n *node) {
	url := "http://" + n.http + "/weensydb.v1.ActivityService/GetActivity"
	testutil.Retry(m.t, func() error {
		response, err := http.Post(url, "application/json", strings.NewReader("{}"))
		must(m.t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		must(m.t, err)
		listed := strings.Count(string(body), `"address"`)
		if listed < len(m.nodes) || strings.Contains(string(body), `"error"`) {
			return fmt.Errorf("the activity is %s", body)
		}
		return nil
	})
}
