package setup

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/storage/quota"
)

// An app is a user that connects through the proxy on its machines.
type app struct {
	auth.Entry
	machines []string
	listen   netip.Addr // of the proxy
	port     int        // of the proxy
	group    access     // of its files

	hasPassword bool // instead of a certificate
}

// The users that every description has.
const (
	adminUser      = "admin"
	backupUser     = "backup"
	prometheusUser = "prometheus"
)

var builtInUsers = []auth.Entry{
	{Name: adminUser, Grant: auth.Grant{Rights: auth.Read | auth.Write | auth.Admin}},
	{Name: backupUser, Grant: auth.Grant{Rights: auth.Admin}},
	// Metrics need the right to read, which the prefix keeps away from the items.
	{Name: prometheusUser, Grant: auth.Grant{Rights: auth.Read, Prefixes: []string{"no-keys:"}}},
}

// The ports of the proxy. The default leaves 11211 to a memcached, and the service may not bind the lowest ones.
const (
	defaultAppPort = 11212
	minAppPort     = 1024
	maxAppPort     = 65535
)

// appName allows only what needs no quoting as the name of a file or a user.
var appName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)

const maxAppName = 64 // bytes, as for the common name of a certificate

func (r *reader) readApps(entries []*entry) {
	for _, e := range entries {
		if !e.isTable() {
			r.wrong(e.line, `application %.60q must be a table, such as {machines = ["app"]}`, e.name)
			continue
		}
		r.checkAppName(e)
		r.checkKeys(e, []string{"machines", "listen", "port", "prefix", "quota", "rights", "group", "password"})
		a := app{Entry: r.readUser(e), machines: r.readMachines(e.child("machines")), port: defaultAppPort}
		a.listen = r.readListen(e.child("listen"))
		a.group = r.readGroup(e.child("group"))
		a.hasPassword = r.readPassword(e.child("password"))
		portLine := e.line
		if port := e.child("port"); port != nil {
			a.port, portLine = r.readPort(port), port.line
		}
		r.checkPortIsFree(portLine, a)
		if size := e.child("quota"); size != nil && len(a.Prefixes) == 0 {
			r.wrong(size.line, "a quota needs a prefix")
		} else if size != nil {
			r.addQuota(a.Prefixes[0], size)
		}
		r.apps = append(r.apps, a)
	}
	slices.SortFunc(r.apps, func(a, b app) int { return cmp.Compare(a.Name, b.Name) })
}

func (r *reader) checkAppName(e *entry) {
	if !appName().MatchString(e.name) || len(e.name) > maxAppName {
		r.wrong(e.line, "invalid application name %.60q: use up to %d ASCII letters, digits, dots, hyphens and "+
			"underscores, and begin with a letter or a digit", e.name, maxAppName)
	}
	for _, user := range r.users() {
		if strings.EqualFold(user.Name, e.name) { // a file system may ignore case
			r.wrong(e.line, "there is already a user %s: give this application another name", user.Name)
		}
	}
}

func (r *reader) readUser(e *entry) auth.Entry {
	user := auth.Entry{Name: e.name, Grant: auth.Grant{Rights: auth.Read | auth.Write}}
	if rights := e.child("rights"); rights != nil {
		text, ok := r.string(rights)
		parsed, err := auth.ParseRights(text)
		if ok && err != nil {
			r.wrong(rights.line, "%w", err)
		}
		user.Rights = parsed
	}
	if prefix := e.child("prefix"); prefix != nil {
		text, ok := r.string(prefix)
		user.Prefixes = []string{text}
		grant := auth.Entry{Name: "user", Grant: user.Grant} // the name has its own check
		if err := grant.Validate(); ok && err != nil {
			r.wrong(prefix.line, "%w", err)
		}
	}
	return user
}

func (r *reader) readMachines(e *entry) []string {
	if e == nil {
		return nil
	}
	list, ok := e.value.([]any)
	if !ok {
		r.wrong(e.line, `machines must be a list, such as ["app1", "app2"]`)
	}
	return r.hostList(list, newCursor(r.text, e.line), map[string]int{})
}

// readListen returns the loopback address if e is nil. It accepts no host name, whose address could later
// change from loopback to a public one.
func (r *reader) readListen(e *entry) netip.Addr {
	if e == nil {
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	text, ok := r.string(e)
	addr, err := netip.ParseAddr(strings.TrimSpace(text))
	if ok && (err != nil || addr.Zone() != "" || addr.IsMulticast()) {
		r.wrong(e.line, `listen must be an IP address of the machines, such as "172.17.0.1", without a port: `+
			"%.60q is not one", text)
	}
	return addr.Unmap()
}

// readPassword does not quote the value, which may be a password.
func (r *reader) readPassword(e *entry) bool {
	if e == nil {
		return false
	}
	wanted, ok := e.value.(bool)
	if !ok {
		r.wrong(e.line, "password must be true or false, without quotes; to choose the password yourself, also write "+
			"it to secrets/users/NAME.password")
	}
	return wanted
}

// reservedGroups cannot be those of an application. systemd creates the last three while their services run.
var reservedGroups = []access{
	forAll, forRoot, forServices, forPrometheus, "weensydb", "weensydb-archive", "weensydb-proxy",
}

// readGroup returns the common group of the applications if e is nil.
func (r *reader) readGroup(e *entry) access {
	if e == nil {
		return forApps
	}
	text, ok := r.string(e)
	switch group := access(strings.TrimSpace(text)); {
	case !ok:
	case !group.isValid():
		r.wrong(e.line, "invalid group %.60q: use up to 32 small letters, digits, hyphens and underscores, and begin "+
			"with a letter", text)
	case slices.Contains(reservedGroups, group):
		r.wrong(e.line, "the group %s is reserved: choose another name", group)
	default:
		return group
	}
	return forApps
}

// readPort returns 0 after an error.
func (r *reader) readPort(e *entry) int {
	port, _ := e.value.(int64)
	if port < minAppPort || port > maxAppPort {
		r.wrong(e.line, "port must be a number from %d to %d, without quotes", minAppPort, maxAppPort)
		return 0
	}
	return int(port)
}

func (r *reader) checkPortIsFree(line int, a app) {
	for _, machine := range a.machines {
		usedByNode := slices.Contains(nodePorts, a.port) && slices.Contains(r.hosts(), machine)
		usedByArchiver := a.port == archiverPort && machine == r.admin
		if usedByNode || usedByArchiver || a.port == scrapePort && r.scrapesProxies {
			r.wrong(line, "WeensyDB itself uses port %d on %s: choose another port", a.port, machine)
			return
		}
		for _, other := range r.apps {
			if a.port != 0 && a.port == other.port && slices.Contains(other.machines, machine) {
				r.wrong(line, "%.64s already uses port %d on %s: set another port", other.Name, a.port, machine)
				return
			}
		}
	}
}

// readQuotas adds the quotas that belong to no application. Unless there is one for all other keys, that one
// brings the sum to two thirds of the memory.
func (r *reader) readQuotas(entries []*entry) {
	for _, e := range entries {
		r.addQuota(e.name, e)
	}
	budget := r.memory / 3 * 2
	rest := budget
	for i, q := range r.quotas {
		if rest -= q.Size; rest < units.MiB && r.memory >= 3*units.MiB && !r.hasQuota(quota.Others) {
			r.wrong(r.quotaLines[i], "the quotas leave nothing of %s, which is two thirds of memory, for other "+
				`keys: lower them, raise memory, or set "*" in [quotas]`, units.BytesSize(float64(budget)))
			return
		}
	}
	if !r.hasQuota(quota.Others) {
		r.quotas = append(r.quotas, quota.Quota{Prefix: quota.Others, Size: rest / units.MiB * units.MiB})
	}
	slices.SortFunc(r.quotas, func(a, b quota.Quota) int { return cmp.Compare(a.Prefix, b.Prefix) })
}

func (r *reader) hasQuota(prefix string) bool {
	return slices.ContainsFunc(r.quotas, func(q quota.Quota) bool { return q.Prefix == prefix })
}

func (r *reader) addQuota(prefix string, size *entry) {
	q := quota.Quota{Prefix: prefix, Size: r.size(size)}
	_, err := quotafile.ParseLine(quotaLine(q))
	if err == nil {
		err = quotafile.CheckAddition(q, r.quotas, r.quotaLines)
	}
	if err == nil && len(r.quotas) == quota.Max-1 && prefix != quota.Others && !r.hasQuota(quota.Others) {
		err = errTooManyQuotas
	}
	if err != nil {
		r.wrong(size.line, "%w", err)
		return
	}
	r.quotas = append(r.quotas, q)
	r.quotaLines = append(r.quotaLines, size.line)
}

var errTooManyQuotas = fmt.Errorf("there can be at most %d quotas besides the one for other keys", quota.Max-1)

// quotaLine returns the line of a quota file.
func quotaLine(q quota.Quota) string {
	size := strconv.FormatInt(q.Size, 10) + "B"
	if q.Size%units.MiB == 0 {
		size = strconv.FormatInt(q.Size/units.MiB, 10) + "MiB"
	}
	return strconv.Quote(q.Prefix) + " " + size
}
