package serve

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/ports"
	"weensydb/internal/cli/remote"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// explainOpen adds to the errors of Open what would work, and who holds an
// address that is in use.
func explainOpen(err error, settings config.Settings) error {
	taken := map[string]bool{remote.DefaultHTTP: true}
	for _, addr := range slices.Concat(settings.Weensy, settings.Memcache) {
		taken[addr] = true
	}
	all := exit.JoinMistakes(nil, err)
	for i, err := range all {
		var listen *weensydb.ListenError
		switch {
		case errors.Is(err, wal.ErrInUse):
			all[i] = fmt.Errorf("%w; stop that process, or use a different --dir", err)
		case errors.Is(err, store.ErrMemory) && !errors.Is(err, store.ErrSystemMemory):
			all[i] = fmt.Errorf("%w: increase --memory, currently %s", err, units.BytesSize(float64(settings.Memory)))
		}
		if errors.As(err, &listen) && ports.IsInUse(err) {
			by := ""
			if pid, name := ports.Holder(listen.Address); pid != "" {
				by = fmt.Sprintf(" by %s (process %s)", name, pid)
			}
			all[i] = fmt.Errorf("%s: %s is in use%s; %s",
				listen.Listener, listen.Address, by, advice(listen.Listener, listen.Address, taken))
		}
	}
	return errors.Join(all...)
}

// advice is the flag and value that would work, and marks the address as taken.
func advice(flag, addr string, taken map[string]bool) string {
	if flag == "cluster" { // a member cannot change its address
		return "stop that process, or give each node its own --cluster address"
	}
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return fmt.Sprintf("use a different path, such as %s.2", path)
	}
	host, text, _ := net.SplitHostPort(addr)
	port, _ := strconv.Atoi(text)
	const tries = 100
	for next := port + 1; next <= min(port+tries, 65535); next++ {
		candidate := net.JoinHostPort(host, strconv.Itoa(next))
		if !taken[candidate] && ports.Try(candidate) == nil {
			taken[candidate] = true
			return fmt.Sprintf("--%s %s is free", flag, candidate)
		}
	}
	return fmt.Sprintf("--%s %s selects any free port", flag, net.JoinHostPort(host, "0"))
}
