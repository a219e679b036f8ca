package wire

import (
	"math"
	"strconv"
)

// parseProgress parses "[stream] [progress MS]". Like earlier releases, it ignores anything else.
func (p *Parser) parseProgress(rest []byte, r *Request) {
	w := words{dialect: p.Dialect, rest: rest}
	option := w.next()
	if isWord(option, "stream") {
		option = w.next()
	}
	interval := w.number(math.MaxInt32)
	if isWord(option, "progress") && !w.bad {
		r.Delta = interval
	}
}

// parseBackupVerified parses "[AGE_MS]". Like earlier releases, it ignores anything else.
func (p *Parser) parseBackupVerified(rest []byte, r *Request) {
	r.Op = BackupVerified
	w := words{dialect: p.Dialect, rest: rest}
	if age := w.number(MaxTime); !w.bad {
		r.Delta = age
	}
}

// parseBackupArchived parses "IDENTITY TIME".
func (p *Parser) parseBackupArchived(rest []byte, r *Request) {
	r.Op = BackupArchived
	w := words{dialect: p.Dialect, rest: rest}
	identity, err := strconv.ParseUint(string(w.name()), 16, 64)
	r.Compare, r.Delta = identity, w.number(math.MaxInt64)
	if err != nil || w.bad || len(w.next()) > 0 {
		r.fail("CLIENT_ERROR usage: backup_archived IDENTITY TIME")
	}
}
