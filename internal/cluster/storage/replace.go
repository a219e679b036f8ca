package storage

import (
	"errors"

	"weensydb/internal/cluster/shard"
)

// Replace makes a directory the only voter of a new shard 0, for a database that has lost the old one. The
// directory is empty, or keeps its data: it is then from before shards were enabled, or was recovered and has
// served without knowing the living shards. Like any recovered shard 0, it serves once it has the newest
// catalog from the other shards.
func Replace(o Options, address string, living *shard.Catalog) (Recovered, error) {
	o.Version = o.shardVersion()
	if _, err := o.probe(); errors.Is(err, ErrEmpty) {
		if _, err := Init(o, address); err != nil {
			return Recovered{}, err
		}
	}
	return recoverDirectory(o, address, living)
}

// Errors of Replace.
var (
	ErrHasCatalog   = errors.New("the directory belongs to a shard")
	ErrOtherCluster = errors.New("the directory belongs to another cluster")
)

// checkReplacement refuses a directory whose data is not that of the living database, or that needs no
// replacement. stored is its catalog, or nil.
func (r *Recovered) checkReplacement(stored, living *shard.Catalog) error {
	if r.Before.Shard != 0 {
		return ErrHasCatalog
	}
	if stored == nil {
		ofDatabase := r.Before.Cluster == living.Database || r.Before.Database == living.Database
		if !ofDatabase && r.Last.Position > 0 {
			return ErrOtherCluster
		}
		return nil
	}
	if stored.Database != living.Database {
		return ErrOtherCluster
	}
	forked := stored.Version > living.Version && stored.Moved < living.Moved // it has served without the living shards
	if !forked {
		return ErrHasCatalog
	}
	return nil
}
