//go:build integration

package repository

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"weensydb/internal/testutil"
)

// These situations of docs/troubleshooting.md concern credentials.

func credentialsHaveLeaked(s *site) {
	blocks := blocksOf(situation("A password or certificate has leaked"))
	const accepting = "weensydb stats node --each %s 2>/dev/null | grep '^nodes' | wc -l"
	thief := fmt.Sprintf(accepting, "--tls-cert leaked.pem")
	s.run("ops", "cp secrets/users/app.pem leaked.pem && "+thief, "6")
	s.playBlocks(blocks[:1])
	s.apply()
	s.await("ops", thief, "0")
	s.await("app", "weensydb keys cart:"+viaProxy+" | wc -l", "500")

	const asShop = "--user shop --password-file "
	s.edit("ops", "cluster.toml", " [apps]", `+shop = {prefix = "shop:", password = true}`)
	s.install()
	s.run("ops", "cp secrets/users/shop.password leaked.password")
	s.await("ops", fmt.Sprintf(accepting, asShop+"leaked.password"), "6")
	s.run("ops", "rm secrets/users/shop.password")
	s.install()
	s.await("ops", fmt.Sprintf(accepting, asShop+"secrets/users/shop.password"), "6")
	s.run("ops", fmt.Sprintf(accepting, asShop+"leaked.password"), "0")
	s.run("ops", "sed -i /^shop/d cluster.toml")
	s.apply()

	// A user that was added by hand blocks no renewal, but the next change of the users.
	s.run("db1", "weensydb user add guest --no-password --auth-file /etc/weensydb/users", "...")
	s.run("ops", "weensydb setup generate . --renew", "...")
	s.install()
	s.wantDifference("db1.example.com: The machine differs from its bundle in: users.")
	const install = "ssh $m weensydb setup install --replace --remove-users app2,guest - <bundles/$m"
	s.run("ops", "cp secrets/users/app2.pem leaked.pem && "+thief, "6")
	s.run("ops", "sed -i s/^app2/app3/ cluster.toml")
	s.run("ops", "weensydb setup generate . && for m in $(ls bundles); do "+install+"; done", "...")
	s.await("ops", thief, "0")
	s.await("ops", fmt.Sprintf(accepting, "--tls-cert secrets/users/app3.pem"), "6")
}

func certificatesHaveExpired(s *site) {
	ca, err := tls.LoadX509KeyPair(s.locate("ops", "secrets/ca.crt"), s.locate("ops", "secrets/ca.key"))
	testutil.Must(s.t, err)
	for _, machine := range append([]string{"app", "ops"}, sixNodes...) {
		for _, pattern := range []string{"/etc/weensydb/*.pem", "/etc/weensydb/apps/*.pem", "secrets/*/*.pem"} {
			files, _ := filepath.Glob(s.locate(machine, pattern)) // the pattern is valid
			for _, file := range files {
				s.expire(machine, file, ca)
			}
		}
	}
	for _, node := range sixNodes { // a running node does not load an expired certificate
		s.run(node, "systemctl restart weensydb")
	}
	s.run("app", "systemctl restart weensydb-proxy")
	s.run("ops", "! weensydb health", "weensydb: ...certificate has expired...")
	s.run("app", "! weensydb get cart:7"+viaProxy, "weensydb: ...")

	s.wantDifference("db1.example.com: The node does not answer: ...certificate has expired...")
	s.apply()
	s.awaitCluster()
	s.await("ops", "weensydb health", "healthy")
	s.run("app", "weensydb keys cart:"+viaProxy+" | wc -l", "500")
	awaitArchive(s, "renewed")
}

// expire backdates the certificate in a file. It also updates the machine's record of its bundle, so that the file
// does not look edited.
func (s *site) expire(machine, file string, ca tls.Certificate) {
	old, err := os.ReadFile(file)
	testutil.Must(s.t, err)
	pair, err := tls.X509KeyPair(old, old)
	testutil.Must(s.t, err)
	pair.Leaf.NotBefore, pair.Leaf.NotAfter = time.Now().AddDate(-1, 0, 0), time.Now().Add(-time.Minute)
	signed, err := x509.CreateCertificate(rand.Reader, pair.Leaf, ca.Leaf, pair.Leaf.PublicKey, ca.PrivateKey)
	testutil.Must(s.t, err)
	encode := func(der []byte) []byte { return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}) }
	expired := bytes.Replace(old, encode(pair.Leaf.Raw), encode(signed), 1)
	testutil.Must(s.t, os.WriteFile(file, expired, 0o600))
	if strings.HasPrefix(file, s.locate(machine, "/etc")) {
		s.run(machine, fmt.Sprintf("sed -i s/%x/%x/ /etc/weensydb/bundle.json", sha256.Sum256(old), sha256.Sum256(expired)))
	}
}
