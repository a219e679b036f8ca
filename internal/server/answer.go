package server

import (
	"math"
	"strings"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/version"
	"weensydb/internal/wire"
)

// answer carries out a request that is not one for the Table. The output has
// room for a line.
func (s *Session) answer() {
	switch s.req.Op {
	case wire.Nothing:
	case wire.Error:
		s.errorLine(s.entry.undecidedIfPassing(s.req.Err))
	case wire.Stamps:
		s.line(s.env.offerStamps(&s.idle, &s.parser, s.login))
	case wire.MetaNoop:
		s.line("MN")
	case wire.Version:
		s.line("VERSION " + protocolVersion)
	case wire.Role:
		s.role()
	case wire.Identity:
		s.query(backend.Query{Kind: backend.Identity}, func(q *backend.Query) { s.line(s.env.identity(q)) })
	case wire.Shards:
		s.listShards()
	case wire.Verbosity:
		s.errorLine("OK")
	case wire.MemLimit:
		s.setMemory()
	case wire.Stats:
		s.statistics()
	case wire.MetaDump, wire.MGDump:
		s.line("OK")
		s.start(&dump{format: s.req.Op, left: math.MaxUint64})
	case wire.ListKeys:
		s.start(&dump{format: s.req.Op, left: math.MaxUint64, prefix: string(s.req.Arg)})
	case wire.List:
		s.routing.pages.begin(s)
	case wire.DeletePrefix:
		s.beginDeletePrefix()
	case wire.Snapshot, wire.Backup:
		s.beginSnapshot()
	case wire.BackupVerified, wire.BackupArchived:
		s.recordBackup()
	case wire.Begin:
		s.beginTransaction()
		s.line("OK")
	case wire.Commit, wire.Abort, wire.Prepare:
		if len(s.req.Arg) > 0 && s.env.Cache { // so that a client can find out in advance
			s.line(wire.ErrOnceNoLog)
		} else {
			s.line(wire.ErrNoTransaction)
		}
	case wire.Fence, wire.After, wire.NoLimit:
		s.line(wire.ErrOnlyWithin)
	case wire.Locks, wire.Holders:
		s.beginNames(backend.Locks)
	case wire.Mailboxes, wire.Backlog, wire.BacklogRetries:
		s.beginNames(backend.Mailboxes)
	case wire.Watch, wire.WatchKey, wire.Position:
		s.beginWatch()
	case wire.WatchLog:
		beginWatchLog(s)
	case wire.LogStatus:
		beginLogStatus(s)
	case wire.NoWait:
		s.idle.impatient, s.ticket.Impatient = true, true
		s.line("OK")
	case wire.ListPrepared:
		s.beginPrepared()
	case wire.Help:
		s.start(helpReply{})
	case wire.Protocol:
		if len(s.req.Arg) > 0 {
			s.line(s.env.answerLoginQuery(s.req.Arg))
			break
		}
		s.idle.dialect = wire.Dialect(s.req.Delta)
		s.parser.Dialect = s.idle.dialect
		if s.req.Exptime > 0 {
			s.idle.renewLease(time.Duration(s.req.Exptime) * time.Millisecond)
		}
		s.line("OK")
	case wire.Auth, wire.Mechanisms:
		s.answerLogin()
	case wire.Quit:
		if s.binary() { // the text protocol has no reply
			s.line("OK")
		}
		s.ending = true
	case wire.Hangup:
		s.env.hangups.log(s.env.Logger, s.lastRequest.Load(), s.idle.dialect, s.req.Err)
		s.ending = true
	}
	s.mark(0)
}

// identity returns the reply to the request of that name.
func (e *env) identity(q *backend.Query) string {
	rest := wire.FormatIdentity(q.Process)
	if _, owners, _ := e.directory(); owners != nil {
		rest = "0 sharded"
	}
	return strings.TrimSpace("IDENTITY " + wire.FormatIdentity(q.Database) + " " + rest)
}

// setMemory answers cache_memlimit, whose unit is MiB.
func (s *Session) setMemory() {
	switch mb := s.req.Delta; {
	case mb < 8:
		s.errorLine("MEMLIMIT_TOO_SMALL cannot set maxbytes to less than 8m")
	case mb > 1_000_000_000:
		s.errorLine("MEMLIMIT_ADJUST_FAILED input value is megabytes not bytes")
	default:
		s.query(backend.Query{Kind: backend.SetMemory, Memory: int64(mb) << 20}, func(*backend.Query) {
			if !s.req.NoReply {
				s.line("OK")
			}
		})
	}
}

// protocolVersion is the reply to "version".
var protocolVersion = version.Protocol()
