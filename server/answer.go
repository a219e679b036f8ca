package server

import (
	"bytes"
	"weensydb/store"
	"weensydb/wire"
)

// answer carries out a request that is not one for the Table. The output has
// room for a line.
func (s *Session) answer() {
	switch s.req.Op {
	case wire.Nothing:
	case wire.Error:
		s.errorLine(s.req.Err)
	case wire.MetaNoop:
		s.line("MN")
	case wire.Version:
		s.line("VERSION " + s.env.Version)
	case wire.Verbosity:
		s.errorLine("OK")
	case wire.MemLimit:
		s.setMemory()
	case wire.Stats:
		s.statistics()
	case wire.MetaDump, wire.MGDump:
		s.line("OK")
		s.dump = 1
	case wire.Snapshot, wire.Backup:
		s.transfer = newTransfer(s.req.Op == wire.Backup, s.wake)
		s.transfer.Unsized = bytes.EqualFold(s.req.Arg, []byte("stream"))
		if s.transfer.WithBytes {
			s.env.startBackup(s.transfer)
		} else {
			s.env.Executor.Snapshot(s.transfer)
		}
	case wire.Begin:
		s.beginTransaction()
		s.line("OK")
	case wire.Commit, wire.Abort, wire.Prepare:
		s.line(wire.ErrNoTransaction)
	case wire.Fence:
		s.line(wire.ErrOnlyWithin)
	case wire.Locks:
		s.beginList()
	case wire.NoWait:
		s.ticket.Impatient = true
		s.line("OK")
	case wire.ListPrepared:
		s.beginPrepared()
	case wire.Help:
		s.help()
	case wire.Protocol:
		s.dialect = wire.Dialect(s.req.Delta)
		s.parser.Dialect = s.dialect
		s.line("OK")
	case wire.Auth, wire.Mechanisms:
		s.answerLogin()
	case wire.Quit:
		s.acknowledgeQuit()
		s.ending = true
	case wire.Hangup:
		s.env.hangups.log(s.env.Logger, s.lastRequest.Load(), s.dialect, s.req.Err)
		s.ending = true
	}
	s.mark(0)
}

// setMemory answers cache_memlimit, whose unit is MiB.
func (s *Session) setMemory() {
	switch mb := s.req.Delta; {
	case mb < 8:
		s.errorLine("MEMLIMIT_TOO_SMALL cannot set maxbytes to less than 8m")
	case mb > 1_000_000_000:
		s.errorLine("MEMLIMIT_ADJUST_FAILED input value is megabytes not bytes")
	default:
		s.env.Executor.SetMemory(int64(mb) << 20)
		s.errorLine("OK")
	}
}

// dumpBucket puts one bucket of a dump into the output, and the end after the
// last. A dump sees each item that is there all the time, once.
func (s *Session) dumpBucket() {
	if !s.require(s.dumpRoom) {
		s.ending = !s.postpone() // a dump that is cut short must not look whole
		return
	}
	var scratch []byte
	written, needed := 0, 0
	now := s.env.Executor.Now()
	position := s.env.Executor.Scan(s.dump-1, func(key []byte, it *store.Item, size int) {
		scratch = s.appendDumpLine(scratch[:0], key, it, size, now)
		if written == needed && s.reserve(len(scratch)+len("END\r\n")) {
			s.out = append(s.out, scratch...)
			written += len(scratch)
		}
		needed += len(scratch)
	})
	if written < needed { // scan the bucket again when all of it fits
		s.out, s.dumpRoom = s.out[:len(s.out)-written], needed+replyRoom
		return
	}
	s.dump++
	s.dumpRoom = 0
	switch {
	case s.dump > store.Buckets && s.req.Op == wire.MGDump:
		s.line("EN")
		s.dump = 0
	case s.dump > store.Buckets:
		s.line("END")
		s.dump = 0
	}
	s.mark(position)
}

func (s *Session) appendDumpLine(to, key []byte, it *store.Item, size int, now int64) []byte {
	if s.req.Op == wire.MGDump {
		return wire.AppendMGDump(to, key)
	}
	w := wire.Item{
		Expiry: -1, Accessed: it.LastAccess / 1000, Flags: it.Flags, CAS: it.CAS, Fetched: it.Fetched, Size: size,
	}
	if it.Expiry != store.Never {
		w.Expiry = now/1000 + ttl(it.Expiry, now)
	}
	return wire.AppendMetaDump(to, key, &w)
}
