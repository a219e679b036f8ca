package setup

import (
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"

	"weensydb/internal/base/lazyregexp"
)

// The configuration of the service weensydb-proxy. A machine that 0.6.0 has set up has the second one, and
// runs HAProxy until the next installation.
const (
	proxyPath   = configDir + "/proxy.toml"
	haproxyPath = configDir + "/haproxy.cfg"
)

// metricsSocket is in the runtime directory of the service.
const metricsSocket = "unix:/run/weensydb-proxy/http"

// proxyConfig fills the templates of proxyPath and of the unit.
type proxyConfig struct {
	Servers   string
	HTTP      string
	Groups    []access // besides forApps
	Listeners []proxyListener
}

type proxyListener struct {
	Address netip.AddrPort
	Unit    string // of its socket
	User    string // only with a password
	Secret  string // the file of its password or certificate
}

// socketUnit returns a unit for one address, because systemd changes the addresses of a unit only by closing all.
func socketUnit(address netip.AddrPort) string {
	return "weensydb-proxy-" + strings.NewReplacer(":", "_", "[", "", "]", "").Replace(address.String()) + ".socket"
}

// socketsOnlyIn returns the socket units that b has and other lacks. Either may be nil.
func socketsOnlyIn(b, other *bundle) (units []string) {
	if b == nil {
		return nil
	}
	for _, f := range b.Files {
		if path.Ext(f.Path) == ".socket" && !other.has(f.Path) {
			units = append(units, path.Base(f.Path))
		}
	}
	return units
}

// addProxy keeps the nodes and the logins out of the units, so that a reload applies their changes.
func (c *composer) addProxy() {
	config := proxyConfig{Servers: strings.Join(c.addresses(memcachePort), ","), HTTP: metricsSocket}
	if c.scrapesProxies {
		config.HTTP = address("0.0.0.0", scrapePort)
	}
	for _, a := range c.apps {
		if !slices.Contains(a.machines, c.machine) {
			continue
		}
		listener := proxyListener{Address: netip.AddrPortFrom(a.listen, uint16(a.port))}
		listener.Unit = socketUnit(listener.Address)
		c.addFilled(unitPath(listener.Unit), "weensydb-proxy.socket", listener)
		if a.hasPassword {
			listener.User, listener.Secret = a.Name, appCertDir+"/"+a.Name+".password"
			c.add(listener.Secret, a.group, c.secrets.passwords[a.Name]+"\n")
		} else {
			listener.Secret = appCertDir + "/" + a.Name + ".pem"
			c.add(listener.Secret, a.group, c.certOf(a.Name))
		}
		config.Listeners = append(config.Listeners, listener)
		if a.group != forApps && !slices.Contains(config.Groups, a.group) {
			config.Groups = append(config.Groups, a.group)
		}
	}
	if len(config.Listeners) == 0 {
		return
	}
	c.addTemplate(proxyPath, &config)
	slices.Sort(config.Groups)
	c.addTemplate(unitPath(proxyUnit), &config)
}

// proxyTargets returns the addresses of the proxies' metrics.
func (d *description) proxyTargets() []string {
	targets := []string{}
	for _, machine := range d.machines() {
		if slices.ContainsFunc(d.apps, func(a app) bool { return slices.Contains(a.machines, machine) }) {
			targets = append(targets, address(machine, scrapePort))
		}
	}
	return targets
}

// listenLine matches an address in the configuration of either program.
var listenLine = lazyregexp.New(`(?m)^\s*(?:bind |listen = "|http = ")([^\s"]+)"?$`)

func listenAddresses(config string) (addresses []netip.AddrPort) {
	for _, line := range listenLine().FindAllStringSubmatch(config, -1) {
		if address, err := netip.ParseAddrPort(line[1]); err == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// startLines matches the lines of a unit that a reload does not apply.
var startLines = lazyregexp.New(`(?m)^(ExecStart|Sockets|SupplementaryGroups)=.*$`)

func startOf(unit string) string { return strings.Join(startLines().FindAllString(unit, -1), "\n") }

// surveyProxy finds the addresses of the installed proxy, and whether a reload can apply the next bundle.
func (in *installation) surveyProxy() error {
	installed := map[string]string{}
	for _, path := range []string{proxyPath, haproxyPath, unitPath(proxyUnit)} {
		var err error
		if installed[path], _, err = in.read(path); err != nil {
			return err
		}
	}
	in.proxyAddresses = listenAddresses(installed[proxyPath] + installed[haproxyPath])

	unit := installed[unitPath(proxyUnit)]
	changesStart := startOf(unit) != startOf(in.next.text(unitPath(proxyUnit)))
	movesPort := !slices.Equal(in.proxyAddresses, listenAddresses(in.next.text(proxyPath)))
	// After an interrupted installation, the files do not tell what is running.
	config := installed[proxyPath]
	isIntact := in.previous.holds(proxyPath, config) && in.previous.holds(unitPath(proxyUnit), unit)
	isUncertain := (config != "" || in.previous.has(proxyPath)) && !isIntact
	in.restartsProxy = changesStart || movesPort || isUncertain
	return nil
}

func (in *installation) proxyUses(port uint16) bool {
	return slices.ContainsFunc(in.proxyAddresses, func(a netip.AddrPort) bool { return a.Port() == port })
}

// checkProxy tries the new addresses, before the running proxy is disturbed.
func (in *installation) checkProxy() error {
	for _, address := range listenAddresses(in.next.text(proxyPath)) {
		if slices.Contains(in.proxyAddresses, address) {
			continue
		}
		anyPort := netip.AddrPortFrom(address.Addr(), 0)
		if err := in.tryPort(anyPort.String()); err != nil {
			return fmt.Errorf("the proxy cannot listen on %s: %w; set listen to an address of this machine",
				address.Addr(), err)
		}
		isFreed := slices.Contains(nodePorts, int(address.Port())) && in.retiresServer()
		if isFreed || in.proxyUses(address.Port()) {
			continue
		}
		if err := in.tryPort(address.String()); err != nil {
			return fmt.Errorf("the proxy cannot use port %d: %w; free it, or set another port", address.Port(), err)
		}
	}
	return nil
}

// validateProxy has the proxy check its new files before the running one is disturbed.
func (in *installation) validateProxy() error {
	if !in.next.has(proxyPath) {
		return nil
	}
	_, err := in.run("weensydb", "proxy", "--config", in.path(proxyPath), "--check")
	return err
}
