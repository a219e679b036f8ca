package setup

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// The configuration of the service weensydb-proxy. A bundle of 0.6.0 has the second one, and runs HAProxy.
const (
	proxyPath   = configDir + "/proxy.toml"
	haproxyPath = configDir + "/haproxy.cfg"
)

// proxyConfig fills the template of proxyPath.
type proxyConfig struct {
	Servers   string
	Listeners []proxyListener
}

type proxyListener struct {
	Address netip.AddrPort
	Cert    string
}

// addProxy keeps the nodes and the applications out of the unit, so that a reload applies every change.
func (c *composer) addProxy() {
	config := proxyConfig{Servers: strings.Join(c.addresses(memcachePort), ",")}
	for _, a := range c.apps {
		if slices.Contains(a.machines, c.machine) {
			cert := appCertDir + "/" + a.Name + ".pem"
			c.add(cert, forServices, c.certOf(a.Name))
			listener := proxyListener{netip.AddrPortFrom(a.listen, uint16(a.port)), cert}
			config.Listeners = append(config.Listeners, listener)
		}
	}
	if len(config.Listeners) == 0 {
		return
	}
	c.addTemplate(proxyPath, &config)
	c.addTemplate(unitPath(proxyUnit), nil)
}

// listenLine matches an address in the configuration of either program.
var listenLine = regexp.MustCompile(`(?m)^\s*(?:bind |listen = ")([^\s"]+)"?$`)

func listenAddresses(config string) (addresses []netip.AddrPort) {
	for _, line := range listenLine.FindAllStringSubmatch(config, -1) {
		if address, err := netip.ParseAddrPort(line[1]); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

var startLine = regexp.MustCompile(`(?m)^ExecStart=.*$`)

// surveyProxy finds the addresses of the installed proxy, and whether the next bundle runs another program.
// It asks the manifest too, because an interrupted installation may have replaced the unit but not the process.
func (in *installation) surveyProxy() error {
	for _, path := range []string{proxyPath, haproxyPath} {
		config, _, err := in.read(path)
		if err != nil {
			return err
		}
		in.proxyAddresses = append(in.proxyAddresses, listenAddresses(config)...)
	}
	unit, _, err := in.read(unitPath(proxyUnit))
	changesUnit := startLine.FindString(unit) != startLine.FindString(in.next.text(unitPath(proxyUnit)))
	changesBundle := in.previous.has(proxyPath) != in.next.has(proxyPath)
	in.replacesProxy = changesUnit || changesBundle
	return err
}

// checkProxy tries the new addresses, because a reload does not report that one is unusable.
func (in *installation) checkProxy() error {
	if in.next.has(haproxyPath) {
		if _, err := in.run("haproxy", "-v"); err != nil {
			return fmt.Errorf("a bundle of 0.6.0 needs Debian's package haproxy: %w", err)
		}
	}
	for _, address := range listenAddresses(in.next.text(proxyPath) + in.next.text(haproxyPath)) {
		if slices.Contains(in.proxyAddresses, address) {
			continue
		}
		anyPort := netip.AddrPortFrom(address.Addr(), 0)
		if err := in.tryPort(anyPort.String()); err != nil {
			return fmt.Errorf("the proxy cannot listen on %s: %w; set listen to an address of this machine",
				address.Addr(), err)
		}
		if in.frees(address.Port()) {
			continue
		}
		if err := in.tryPort(address.String()); err != nil {
			return fmt.Errorf("the proxy cannot use port %d: %w; free it, or set another port", address.Port(), err)
		}
	}
	return nil
}

// frees reports whether a port belongs to a service that the installation stops or reconfigures.
func (in *installation) frees(port uint16) bool {
	isProxyPort := slices.ContainsFunc(in.proxyAddresses, func(a netip.AddrPort) bool { return a.Port() == port })
	isNodePort := slices.Contains(nodePorts, int(port))
	return isProxyPort || isNodePort && in.retiresServer()
}

// validateProxy has the proxy check its new files before the running one is disturbed.
func (in *installation) validateProxy() (err error) {
	switch {
	case in.next.has(proxyPath):
		_, err = in.run("weensydb", "proxy", "--config", in.path(proxyPath), "--check")
	case in.next.has(haproxyPath):
		_, err = in.run("haproxy", "-c", "-f", in.path(haproxyPath))
	}
	return err
}
