package backupfile

import (
	"weensydb/internal/cli/exit"
	"weensydb/internal/storage/wal"
)

// TokenFlag holds the flag of the commands that continue a database from an earlier state.
type TokenFlag struct {
	AfterToken uint64 `env:"-" placeholder:"N" help:"Issue only fencing tokens, CAS tokens and item IDs far above N. Give the highest token that a client or a fenced resource has seen."`
}

// CheckToken refuses a token that leaves no room for a restore.
func (f TokenFlag) CheckToken() error {
	claim := wal.SnapshotInfo{Positions: f.AfterToken}
	if claim.CheckRestorable() != nil {
		return exit.Misused("--after-token %d is too high: tokens end at 2^48, and a restore skips 2^40 and needs 2^39 more", f.AfterToken)
	}
	return nil
}

// TokenHelp says what a restore guarantees about tokens. It is a paragraph of a help text.
const TokenHelp = `Fencing tokens, CAS tokens and item IDs continue far above those of the backup's database. They also exceed those of earlier restores of the same backup, because the gap grows by 4 million for each second of its age. That needs correct clocks, and ends 30 days after the backup's last write. Give --after-token if the backup is older, if this database was restored from another backup or with --after-token before, or if a restored copy has itself been restored or recovered.`
