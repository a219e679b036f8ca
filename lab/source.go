package lab

import (
	"embed"

	"weensydb/internal/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed internal/clocks/clocks.go internal/generals/oral.go internal/generals/two.go internal/network/bus.go
//go:embed internal/network/congestion.go internal/network/link.go internal/network/route.go
//go:embed internal/network/router.go internal/network/stream.go internal/pages/invalidate.go
//go:embed internal/pages/update.go internal/paxos/acceptor.go internal/paxos/proposer.go internal/rpc/client.go
//go:embed internal/rpc/server.go internal/textbook/coordinator.go internal/textbook/ring.go
//go:embed internal/mailbox/mailbox.go internal/mailbox/programs.go internal/network/adapter.go internal/network/layers.go
//go:embed internal/network/ports.go internal/network/switch.go internal/rpc/names.go internal/rpc/stubs.go
//go:embed internal/rpc/overload.go
var courseFiles embed.FS

func init() { source.Register("lab", courseFiles) }
