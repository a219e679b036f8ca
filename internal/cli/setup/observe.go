package setup

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/transport"
)

// An observation is what the nodes report.
type observation struct {
	nodes      []observedNode // as in the description
	status     admin.Status   // of a cluster
	clusterErr error          // why there is no status
}

type observedNode struct {
	node
	serve.ConfigReport
	cert string // that it presents, in PEM format
	err  error  // why the other fields are unknown
}

const (
	nodeTimeout   = 5 * time.Second
	statusTimeout = 10 * time.Second
	maxReport     = 1 << 20 // bytes
)

var errOldRelease = errors.New("it runs a release before 0.7.0")

// observe asks all nodes at once, so that silent ones cost one timeout together.
func observe(p *plan) *observation {
	seen := new(observation)
	var asking sync.WaitGroup
	if p.isCluster() {
		asking.Go(func() { seen.status, seen.clusterErr = askCluster(p) })
	}
	seen.nodes = chans.InParallel(p.nodes, func(n node) observedNode {
		found := observedNode{node: n}
		found.err = found.ask(p.secrets, address(n.host, httpPort))
		return found
	})
	asking.Wait()
	return seen
}

func askCluster(p *plan) (admin.Status, error) {
	key, err := transport.LoadKey(filepath.Join(p.secrets.dir, clusterKeyName))
	if err != nil {
		return admin.Status{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	member, err := admin.ChooseNode(ctx, key, p.addresses(clusterPort))
	if err != nil {
		return admin.Status{}, err
	}
	return admin.Client{Addr: member, Key: key}.Status(ctx)
}

// ask fetches the report of a node, as the administrator.
func (n *observedNode) ask(s *secrets, addr string) error {
	own := []byte(s.certs[subject{name: adminUser}])
	pair, err := tls.X509KeyPair(own, own)
	if err != nil {
		return err
	}
	authorities, _ := auth.ParseCertificates(s.ca.trusted)
	config := &tls.Config{RootCAs: auth.Pool(authorities), Certificates: []tls.Certificate{pair}}
	client := &http.Client{
		Transport:     &http.Transport{TLSClientConfig: config, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       nodeTimeout,
	}
	reply, err := client.Get("https://" + addr + serve.ConfigRoute)
	if failure, ok := errors.AsType[*url.Error](err); ok { // its text would repeat the address
		return failure.Err
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(io.LimitReader(reply.Body, maxReport))
	switch {
	case err != nil:
		return err
	case reply.StatusCode == http.StatusNotFound:
		return errOldRelease
	case reply.StatusCode != http.StatusOK:
		return fmt.Errorf("status %d: %s", reply.StatusCode, textio.Excerpt(strings.TrimSpace(string(body)), 200))
	}
	n.cert = encodePEM("CERTIFICATE", reply.TLS.PeerCertificates[0].Raw)
	return json.Unmarshal(body, &n.ConfigReport)
}
