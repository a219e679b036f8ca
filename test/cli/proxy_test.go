package cli

import (
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
)

func TestProxyFlags(t *testing.T) {
	const valid = "--listen 127.0.0.1:1 --server 127.0.0.1:2 "
	allSay(t, "proxy --check", []commandLine{
		{valid, exit.CodeOK, "valid"},
		{"--listen [::1]:1 --server 127.0.0.1:2,127.0.0.1:3", exit.CodeOK, "valid"},
		{"--listen unix:socket --server unix:other", exit.CodeOK, "valid"},
		{"--listen :1 --server 127.0.0.1:2 --allow-remote", exit.CodeOK, "valid"},
		{"--listen :1 --server 127.0.0.1:2", exit.CodeUsage, "--allow-remote"},
		{"--listen 0.0.0.0:1 --server 127.0.0.1:2", exit.CodeUsage, "--allow-remote"},
		{"--listen 127.0.0.1:1", exit.CodeUsage, "--listen and --server are required"},
		{"--listen 11211 --server 127.0.0.1:2", exit.CodeUsage, "neither host:port"},
		{"--listen 127.0.0.1:1 --server 127.0.0.1:2,db", exit.CodeUsage, `"db" is neither`},
		{"--listen 127.0.0.1:1 --server 127.0.0.1:1", exit.CodeUsage, "own address"},
		{valid + "--timeout 10ms", exit.CodeUsage, "--timeout must be"},
		{valid + "--memory 1M", exit.CodeUsage, "--memory must be"},
		{valid + "--max-conns 0", exit.CodeUsage, "--max-conns must be"},
		{valid + "--socket-mode rw", exit.CodeUsage, "octal"},
		{valid + "--http 6165", exit.CodeUsage, "neither host:port"},
		{valid + "--tls-ca missing.crt", exit.CodeUsage, "missing.crt"},
		{valid + "--config proxy.toml", exit.CodeUsage, "cannot be used with --config"},
	})
}

func TestProxyFile(t *testing.T) {
	const server, table = "server = '127.0.0.1:2'\n", "[[listener]]\nlisten = '127.0.0.1:1'\n"
	for text, want := range map[string]string{
		server + "listen = '127.0.0.1:1'":                            "valid",
		"\ufeff" + server + table:                                    "valid",
		server + "tls = true\n" + table + "tls = false":              "valid",
		server + table + "[[listener]]\nlisten = ':3'":               "allow-remote",
		server + table + table:                                       "two listeners",
		server + "listen = '127.0.0.1:3'\n" + table:                  "belongs in a [[listener]] table",
		server + table + "memory = '1G'":                             `unknown key "listener.memory"`,
		server + table + "timeout = 10":                              "line 4",
		"server = ['127.0.0.1:2']\n" + table:                         "line 1",
		table + "[[listener]]\nlisten = '127.0.0.1:3'\n" + server:    "server are required",
		server + "[listener]\nlisten = '127.0.0.1:1'":                "line 2",
		server + table + "[[listener]]\nLISTEN = '127.0.0.1:3'\nx=1": "unknown key",
	} {
		code := exit.CodeUsage
		if want == "valid" {
			code = exit.CodeOK
		}
		says(t, code, want, "proxy", "--check", "--config", testutil.TempFile(t, text))
	}
}

func TestProxyAddressInUse(t *testing.T) {
	addr := testutil.Listen(t).Addr().String()
	says(t, exit.CodeRefused, addr, "proxy", "--listen", addr, "--server", "127.0.0.1:1")
}
