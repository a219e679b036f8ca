// Package clients runs Debian's memcached clients and tools, with their default settings, against
// a server process.
package clients
