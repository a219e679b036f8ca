package lab

import (
	"embed"

	"weensydb/internal/base/source"
)

// courseFiles are shown in the laboratory's lessons.
//
//go:embed fork/lesson_linux.go ipc/methods.go sockets/lessons_unix.go subnet/subnet.go
//go:embed stepserver/execute.go stepserver/session.go stepserver/step?.go stepserver/table.go
//go:embed threads/buffer.go threads/counter.go threads/locks.go threads/passtheball.go
//go:embed threads/philosophers.go threads/semaphore.go threads/tocttou.go
//go:embed models/clocks/clocks.go models/generals/oral.go models/generals/two.go models/network/bus.go
//go:embed models/network/congestion.go models/network/link.go models/network/route.go
//go:embed models/network/router.go models/network/stream.go models/pages/invalidate.go
//go:embed models/pages/update.go models/paxos/acceptor.go models/paxos/proposer.go models/rpc/client.go
//go:embed models/rpc/server.go models/textbook/coordinator.go models/textbook/ring.go
//go:embed models/mailbox/mailbox.go models/mailbox/programs.go models/network/adapter.go models/network/layers.go
//go:embed models/network/ports.go models/network/switch.go models/rpc/names.go models/rpc/stubs.go
//go:embed models/rpc/overload.go
//go:embed raftsim/disk.go
var courseFiles embed.FS

func init() { source.Register("internal/lab", courseFiles) }
