//go:build integration

package memory

import (
	"strings"
	"sync"

	"weensydb/internal/backend"
)

// The table, textLoads and httpLoads, has a row for every operation. Whatever is large comes from
// a function, because the nodes run this program too, and would hold its variables.

var (
	large = sync.OnceValue(func() string { return strings.Repeat("v", 1_000_000) })
	long  = strings.Repeat("k", 225) // most of a key

	largeKeys = strings.Fields("{far}1 {own}1 {far}2 {own}2 {own}3")
	service   = long[:60]
	watched   = "{far}watched" + long
)

const medium = 40_000

// set returns a request that stores a large value.
func set(key string) string { return "set " + key + " 0 0 1000000\r\n" + large() }

// fixture stores what the rows read. Its 8,000 keys, 4,096 locks, 256 endpoints and 500
// mailboxes make listings that exceed the buffers of a socket.
func fixture() string {
	return lines(set("{far}1"), set("{far}2"), set("{far}healthy"), set("{own}1"), set("{own}2"), set("{own}3")) +
		lines("set {far}small 0 0 5", "small", "set {own}small 0 0 5", "small", "set {far}number 0 0 9", "100000000") +
		lines("set {far}medium 0 0 40000", large()[:medium], "set {own}medium 0 0 40000", large()[:medium]) +
		each(8000, "set item/%d"+long+"/ 0 0 1 noreply\r\ni\r\n") +
		each(64, "lockall 64"+each(64, " lock/%%[1]d/%d"+long)+" 100000000\r\n") +
		each(4, "lockall 64"+each(64, " services/"+service+"/host%%[1]d-%d"+long[:100]+":1")+" 100000000\r\n") +
		each(500, "send box/%d"+long+" 1\r\nm\r\n")
}

// Scripts that several loads share.
var (
	deleteScratch = lines("delete {far}scratch", "delete {own}scratch")
	deleteWatched = lines("delete {own}watched")
	holdKey       = lines("begin", "set {far}held 0 0 1", "h", "prepare ~~~~")
	releaseKey    = lines("abort ~~~~", "delete {far}held")
	purgeMail     = lines("purge mailboxes prefix mail")
	abortMany     = each(4, "abort ~~~~-%d\r\n")
)

func sendLarge() string { return lines("send mail 1000000", large(), "send mail2 1000000", large()) }

func prepareMany() string {
	return each(4, "begin\r\n"+each(1000, "get held/%%[1]d/%d"+long+"\r\n")+"prepare ~~~~-%[1]d\r\n")
}

// largeEvents changes one large value, and then two at once.
func largeEvents() string {
	return lines(set(watched+"0001"), "begin", set(watched+"0002"), set("{own}watched"), "commit")
}

// events adds an event for the key of each client, and many small ones.
func events() string {
	return largeEvents() +
		each(*clients, "set "+watched+"%04d 0 0 1 noreply\r\ns\r\n") +
		each(1000, "set {far}often"+long+" %d 0 675 noreply\r\n"+long+long+long+"\r\n")
}

// history asks for distinct positions that events follow.
func history() string {
	return each(30, "position\r\nset "+watched+"%04d 0 0 1\r\ns\r\n") + largeEvents()
}

func textLoads() []load {
	rewritten := "medium" // by a short request, which the server executes for every client
	if *separately {
		rewritten = "2"
	}
	return []load{
		{pipelined: true, rows: []row{
			{"blank", dialect(""), "OK\r\nOK"},
			{"error", text("no such command"), "ERROR"},
			{"delete", text("delete {far}" + long), "NOT_FOUND"},
			{"incr", text("incr {far}number 1"), "1000"},
			{"decr", text("decr {far}number 0"), "1000"},
			{"touch", text("touch {far}small 0"), "TOUCHED"},
			{"md", text("md {far}" + long + " k"), "NF"},
			{"ma", text("ma {far}number v k"), "VA"},
			{"me", text("me {far}1"), "size="},
			{"mn", text("mn"), "MN"},
			{"stats", text("stats").asking(backend.Stats), "END"},
			{"version", text("version"), "VERSION"},
			{"verbosity", text("verbosity 0"), "OK"},
			{"cache_memlimit", text("cache_memlimit " + memoryLimit).asking(backend.SetMemory), "\r\n"},
			{"abort", text("begin", "abort"), "OK\r\nOK"},
			{"commit_prepared", text("commit " + long), "no prepared"},
			{"abort_prepared", text("abort a####" + long), "OK"},
			{"nowait", text("nowait"), "OK"},
			{"stamps", text("protocol stamps"), "IDENTITY"},
			{"renew", text("renew " + long + " 1 1000"), "LOST"},
			{"unlock", text("unlock " + long + " 1"), "LOST"},
			{"fence", text("begin", "fence "+long+" 1", "commit"), "STALE"},
			{"lease", text("lease " + long + " 1 1 1000"), "LOST"},
			{"release", text("release " + long + " 1 1 1000"), "LOST"},
			{"claim", text("claim " + long + " 1000"), "EMPTY"},
			{"reserve", text("reserve " + long + " 1000 0 " + long), "EMPTY"},
			{"yield", text("yield " + long + " 1 1 1000"), "LOST"},
			{"after", text("begin", "nolimit", "after 1000", "send "+long+" 1", "x", "fence "+long+" 1", "commit"), "STALE"},
			{"ack", text("ack " + long + " 1 1"), "LOST"},
			{"help", text("help"), "END"},
			{"auth", text("auth user " + long), "not enabled"},
			{"role", text("role"), "ROLE"},
			{"position", text("position"), "POSITION"},
			{"purge", text("purge locks prefix none"), "PURGED"},
			{"advance", text("advance 1"), "\r\n"},
			{"watch_log_status", text("watch log status").asking(backend.Clock), "\r\n"},
			{"backup_verified", text("backup_verified").asking(backend.RecordBackup), "\r\n"},
			{"backup_archived", text("backup_archived 1 1").asking(backend.Identity), "another database"},
			{"identity", text("identity").asking(backend.Identity), "IDENTITY"},
			{"shards", text("shards"), "END"},
			{"stats_items", text("stats items").asking(backend.ItemStats), "END"},
			{"mechanisms", packet(0x20, 0, "", ""), "\x81\x20"},
		}},
		{rows: []row{
			{"get", text("get " + strings.Join(largeKeys, " ")), "END"},
			{"mg", text("mg {far}1 v k").times(4), "VA 1000000"},
			{"dialect_get", dialect("get {far}2"), "END"},
			{"long_get", text("gets" + each(2000, " item/%d"+long+"/")), "END"},
			{"pipelined_get", text(each(30, "get filler%d\r\n") + "mn"), "MN\r\n"},
			{"binary_get", packet(0x0c, 0, "{far}2", "").times(4), "vvv"},
		}},
		{after: deleteScratch, rows: []row{
			{"set", text(set("{far}scratch")), "STORED"},
			{"add", text("add {far}1 0 0 1000000", large()), "NOT_STORED"},
			{"replace", text("replace {far}scratch 0 0 1000000", large()), "STORED"},
			{"append", text("append {far}none 0 0 1000000", large()), "NOT_STORED"},
			{"prepend", text("prepend {far}none 0 0 1000000", large()), "NOT_STORED"},
			{"cas", text("cas {far}1 0 0 1000000 0", large()), "EXISTS"},
			{"ms", text("ms {own}scratch 1000000", large()), "HD"},
			{"dialect_set", dialect("set {far}scratch 1000000", large()), "STORED"},
			{"dialect_cas", dialect("cas {far}1 1000000 1000000", "x"+large()+large()[1:]), "EXISTS"},
			{"binary_set", packet(0x01, 8, "{far}scratch", large()), "\x81\x01\x00\x00\x00\x00\x00\x00"},
		}},
		{before: holdKey, after: releaseKey, rows: []row{
			{"held_set", text(set("{far}held")), waits},
			{"held_get", text("get {far}1 {far}held"), waits},
			{"lock", text("lockall 64" + each(64, " lock/0/%d"+long) + " 1000 100000"), waits},
			{"quit", text("version", "quit"), "VERSION"},
			{"hangup", text("version", "GET / HTTP/1.1"), "VERSION"},
		}},
		{after: each(*clients+1, "abort p~~~~%04d\r\n") + deleteScratch, rows: []row{
			{"commit_reads", text("begin", "get "+strings.Join(largeKeys[:3], " "), "commit"), "COMMITTED"},
			{"commit_writes", text("begin", set("{far}scratch"), set("{own}scratch"), "commit"), "COMMITTED"},
			{"exch", text("exch {far}" + rewritten + " {own}" + rewritten), "EXCHANGED"},
			{"append_byte", text("append {own}"+rewritten+" 0 0 1", "a"), "STORED"},
			{"commit_many", text("begin", each(1000, "get item/%d"+long+"/\r\n")+"commit"), "COMMITTED"},
			{"prepare", text("begin", "get {far}held {own}3", "prepare p~~~~####", "abort p~~~~####"), "PREPARED"},
		}},
		{before: prepareMany(), after: abortMany, rows: []row{
			{"prepared", text("prepared").asking(backend.Prepared), "END"},
			{"keys", text("keys all").asking(backend.Scan), "END"},
			{"list", text("list item/ limit 8000").asking(backend.Page), "MORE"},
			{"list_values", text("list {far}1 values"), "END"},
			{"metadump", text("lru_crawler metadump all"), "END"},
			{"mgdump", text("lru_crawler mgdump all"), "EN\r\n"},
			{"stats_quotas", text("stats quotas"), "END"},
			{"locks", text("locks").asking(backend.Locks), "END"},
			{"mailboxes", text("mailboxes").asking(backend.Mailboxes), "END"},
			{"holders", text("holders"), "END"},
			{"backlog", text("backlog"), "END"},
			{"backlog_retries", text("backlog_retries"), "END"},
			{"stats_conns", text("stats conns", "stats slowlog", "stats hotkeys", "stats users", "stats node"), "END"},
			{"delete_prefix", text("delete_prefix item/none"), "DELETED 0"},
		}},
		{before: sendLarge(), after: purgeMail, rows: []row{
			{"take", text("take mail 1 100000"), "MESSAGE"},
			{"peek", text("peek mail 0"), "PEEKED"},
			{"send", text("send mail2 1000000", large()), "SENT"},
			{"recv", text("recv mail2 100000"), "MESSAGE"},
		}},
		{rows: []row{
			{"snapshot", text("snapshot"), "SNAPSHOT"},
			{"backup", text("backup"), "BACKUP"},
		}},
		{before: history(), during: events(), after: deleteWatched, rows: []row{
			{"watch", text("watch all"), "WATCHING"},
			{"watch_small", text("watch prefix {far}often"), "WATCHING"},
			{"watch_key", text("watch key " + watched + "####"), "WATCHING"},
			{"watch_log", text("watch log"), "PAGE"},
			{"watch_after", text("watch all after " + clientPosition), "EVENT"},
		}},
		{rows: []row{ // last, because its results and its flush remain
			{"commit_once", text("begin", "get {far}1 {own}1", "commit_once ####"), "COMMITTED"},
			{"flush_all", text("flush_all 1000000"), "OK"},
		}},
	}
}
