package server

import (
	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/unixtime"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// plan translates the request for the Table and reports whether it is one for
// the Table at all.
func (s *Session) plan(now int64) bool {
	r, op := &s.req, &s.op
	*op = store.Request{} // a literal with fields would be built on the stack and copied
	op.Op, op.Key, op.Value, op.Flags = backend.Operations[r.Op].Store, r.Key, r.Value, r.Flags
	if s.binary() {
		s.planBinary(now)
	}
	switch r.Op {
	case wire.Get:
		if r.Touch {
			op.Touch, op.Expiry = true, expiry(r.Exptime, now)
		}
	case wire.Set, wire.Add, wire.Replace, wire.Append, wire.Prepend, wire.Touch:
		op.Expiry = expiry(r.Exptime, now)
	case wire.CAS:
		op.Expiry = expiry(r.Exptime, now)
		op.HasCompare, op.Compare = true, r.Compare
		op.KeepIfRefused = !s.binary() // in the binary protocol it is a set, whose old item memcached removes
	case wire.CompareSet:
		op.Old = r.Old
	case wire.Delete:
	case wire.Incr, wire.Decr:
		op.Delta = r.Delta
	case wire.Exchange:
		op.Key2 = r.Key2
	case wire.FlushAll:
		if r.Exptime > 0 {
			op.Expiry = expiry(r.Exptime, now)
		}
		s.env.stats.flushes.Add(1)
	case wire.Advance:
		op.NewCAS = r.Delta
	case wire.MetaDebug:
		s.env.stats.metas.Add(1)
	case wire.MetaGet, wire.MetaSet, wire.MetaDelete, wire.MetaArith:
		s.planMeta(now)
	case wire.CommitPrepared, wire.AbortPrepared:
		op.Owner, op.Admin = backend.OwnerOf(s.user()), s.isAdmin()
	case wire.Purge:
		s.planPurge()
	case wire.Fence:
		s.planCoordination()
		return s.tx != nil
	case wire.Error:
		drop, ok := s.rules.Drop()
		op.Op, op.Expiry = drop, expiry(r.Exptime, now)
		if !ok || !r.Drop {
			return false
		}
	default:
		if backend.Operations[r.Op].Store != store.Coordinate {
			return false
		}
		s.planCoordination()
	}
	if r.Stamp.Session != 0 && s.tx == nil {
		s.env.applyStamp(op, r.Stamp, s.login)
	}
	return true
}

// planMeta translates what the flags of a meta request say.
func (s *Session) planMeta(now int64) {
	r, m, op := &s.req, &s.req.Meta, &s.op
	op.HasCompare, op.Compare = m.HasCAS, r.Compare
	op.HasNewCAS, op.NewCAS = m.HasNew, m.NewCAS
	op.Stale, op.DropValue, op.NoBump, op.NoValue = m.Stale, m.Drop, m.NoBump, !m.Value
	op.Touch, op.Expiry = m.HasTouch, expiry(r.Exptime, now)
	op.Vivify, op.VivifyExpiry = m.Vivify, expiry(m.VivifyTTL, now)
	if m.Vivify && m.TouchAfterVivify && r.Op != wire.MetaSet {
		op.VivifyExpiry = op.Expiry
	}
	op.Recache, op.RecacheAt, op.TouchFirst = m.Recache, expiry(m.RecacheTTL, now), m.TouchBeforeRecache
	switch r.Op {
	case wire.MetaGet:
		// Only its reply can tell the winner, and a user who may only read could not renew the item.
		op.MayWin = !s.env.users || s.login.grant.Has(auth.Write)
	case wire.MetaSet:
		op.Op, op.KeepTTL = metaModes[m.Mode], m.KeepTTL
		if m.Mode == 'E' {
			op.HasCompare = false // memcached's add does not compare
		}
		op.Stale = m.Stale && m.HasCAS
	case wire.MetaArith:
		op.Delta, op.Initial = r.Delta, m.Initial
		if m.Mode == 'D' {
			op.Op = store.Decr
		}
	}
}

var metaModes = [256]store.Op{
	'S': store.Set, 'E': store.Add, 'R': store.Replace, 'A': store.Append, 'P': store.Prepend,
}

// expiry turns an exptime of the wire into Unix milliseconds.
func expiry(exptime, now int64) int64 {
	switch {
	case exptime == 0:
		return store.Never
	case exptime < 0:
		return store.Expired
	case exptime <= unixtime.MaxRelative:
		return now + exptime*1000
	default:
		return min(exptime, unixtime.Max) * 1000
	}
}
