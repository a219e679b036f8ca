// Package archive defines the objects of a continuous backup, and reads and writes them in a Store.
// Package archiver fills an archive, and package replay restores from it.
//
// # Layout
//
//	FORMAT                                  the version of this layout
//	HOLD                                    optional, made by an operator; retention pauses while it exists
//	IDENTITY/log/000000000042               a segment
//	IDENTITY/index/000000000001             the headers of segments 1000 to 1999
//	IDENTITY/base/SEGMENT-TIME-NONCE        a base
//	IDENTITY/verified                       the time of the last successful verification
//	0000000000000000/probe-N                in a bucket, objects with which an archiver tests it
//	.pin-RANDOM                             in a directory, an entry by which an archiver recognizes it
//
// A segment holds consecutive records of the write-ahead log. A run is a sequence of segments without a gap.
// A base is an ordinary backup, from which a restore replays the records after its position.
//
// # Segments
//
//	magic    8 bytes, "weensyAS"
//	length   4 bytes, little-endian
//	header   length bytes; see Header.code
//	sum      16 bytes, of all the above
//	body     zstd, and then age if the header has recipients; absent if there are no records
//
// The body is a sequence of records: the increase of the position and the shard as unsigned varints, and the
// length and bytes of a store.Record. A sum is the first half of a SHA-256 hash.
//
// Headers contain no keys or values, and are not encrypted. Each has the sum of its body and of the previous
// header, so a run is a chain. A segment is created only if it is absent, so two archivers cannot fork that chain.
// From 0.6.0 on, a header ends with an Origin, which 0.5.0 ignores.
//
// # Bases
//
// A base counts only once a header names it. That header belongs to the same run, and covers the base's position.
// Any other object under base/ is left over from an interrupted upload, and retention deletes it.
//
// The segment before a base's SEGMENT was stored before the base. A base therefore reveals the loss of the
// newest segments up to there, which the chain of headers cannot.
//
// # Indexes
//
// An index is a zstd stream of headers, each framed as in a segment. It is only a cache: if it is missing or
// damaged, the headers are read from the segments.
//
// # Layer
//
// Package logstream reads the log of a server, and package s3 is the Store for a bucket. Only the commands import s3.
// The group may import cluster, whose stored formats a restore reads, and all layers below it.
package archive
