//go:build integration

package clients

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weensydb/client"
	"weensydb/internal/clients/ketama"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

const fleetKeys = 10_000

func fleetKey(i int) string { return "key:" + strconv.Itoa(i) }

// checkPlacement runs a ketama script, and compares what it prints for each key with want.
func checkPlacement(t *testing.T, command, addrs []string, weights []int, want func(key string) string) {
	t.Helper()
	command = append(command, strconv.Itoa(fleetKeys))
	if weights == nil {
		weights = slices.Repeat([]int{1}, len(addrs))
	}
	for i, addr := range addrs {
		host, port, _ := net.SplitHostPort(addr)
		if host == "unix" {
			host, port = port, "0"
		}
		command = append(command, fmt.Sprintf("%s,%s,%d", host, port, weights[i]))
	}
	got := strings.Fields(run(t, command...))
	if len(got) != fleetKeys {
		t.Fatalf("%s printed %d words, want %d", command[1], len(got), fleetKeys)
	}
	for i := range got {
		if key := fleetKey(i); got[i] != want(key) {
			t.Fatalf("%s: %s has %s, and Go has %s", key, command[1], got[i], want(key))
		}
	}
}

// TestKetamaPlacement only computes: nothing resolves or connects to these addresses.
func TestKetamaPlacement(t *testing.T) {
	t.Parallel()
	needLibrary(t, "python3-pylibmc", python, "-c", "import pylibmc")
	needLibrary(t, "php-memcached", "php", "--ri", "memcached")
	var many []string
	for i := range 25 {
		many = append(many, fmt.Sprintf("cache%d.invalid:11211", i))
	}
	sockets := "unix:" + testutil.SocketDir(t)
	for name, c := range map[string]struct {
		addrs   []string
		weights []int
	}{
		"addresses": {[]string{"127.0.0.1:11211", "127.0.0.1:11212", "[::1]:11211", "[::1]:7", "Cache.invalid:7"}, nil},
		"weights":   {many[:8], []int{600, 300, 200, 350, 1000, 800, 950, 1}},
		"rounding":  {many, nil},
		"sockets":   {[]string{sockets + "/a", sockets + "/b", sockets + "/c"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			ring, err := ketama.New(c.addrs, c.weights)
			if err != nil {
				t.Fatal(err)
			}
			index := func(key string) string { return strconv.Itoa(ring.Server(key)) }
			checkPlacement(t, []string{python, "testdata/ketama.py", "hash"}, c.addrs, c.weights, index)
			checkPlacement(t, []string{"php", "testdata/ketama.php", "hash"}, c.addrs, c.weights, index)
		})
	}
}

// TestFleetSharedWithPylibmc stores keys through a Fleet, and reads them with pylibmc.
func TestFleetSharedWithPylibmc(t *testing.T) {
	t.Parallel()
	needLibrary(t, "python3-pylibmc", python, "-c", "import pylibmc")
	share := func(t *testing.T, weights []int, start func() string) {
		addrs := []string{start(), start(), start()}
		fleet, err := client.OpenFleet(client.Config{Addr: strings.Join(addrs, ","), Timeout: testutil.Timeout}, weights...)
		if err != nil {
			t.Fatal(err)
		}
		defer fleet.Close()
		values := map[string][]byte{}
		for i := range fleetKeys {
			values[fleetKey(i)] = []byte(fleet.Server(fleetKey(i)))
		}
		if err := fleet.SetMulti(t.Context(), values); err != nil {
			t.Fatal(err)
		}
		checkPlacement(t, []string{python, "testdata/ketama.py", "get"}, addrs, weights, fleet.Server)
		if items, err := fleet.GetMulti(t.Context(), slices.Collect(maps.Keys(values))...); len(items) != fleetKeys {
			t.Errorf("GetMulti found %d keys: %v", len(items), err)
		}
	}
	t.Run("weensydb", func(t *testing.T) {
		share(t, []int{1, 2, 4}, func() string { return net.JoinHostPort(serve(t, "--cache", "--http", "")) })
	})
	t.Run("memcached", func(t *testing.T) { share(t, nil, func() string { return clitest.Memcached(t) }) })
}
