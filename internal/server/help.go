package server

import (
	"strings"

	"weensydb/internal/wire"
)

const weensyHelp = `Items:
  get KEY                 read a value
  set KEY LEN             store the LEN bytes that follow this line
  cas KEY OLDLEN NEWLEN   compare and swap; the old and the new bytes follow
  delete KEY              delete an item
  delete_prefix PREFIX    delete all items with a prefix
  exch KEY1 KEY2          swap two values
`

const memcacheHelp = `Items (LEN bytes and a line end follow a command with LEN):
  get|gets KEY...
  gat|gats EXPTIME KEY...
  set|add|replace|append|prepend KEY FLAGS EXPTIME LEN
  cas KEY FLAGS EXPTIME LEN TOKEN
  incr|decr KEY N
  touch KEY EXPTIME
  delete KEY
  delete_prefix PREFIX
  exch KEY1 KEY2
Meta commands:
  mg|md|ma|me KEY [FLAG...]
  ms KEY LEN [FLAG...]
  mn
Administration:
  stats [settings|items|slabs|sizes|conns|slowlog|hotkeys|users|quotas|node|reset]
  stats detail on|off|dump
  stats cachedump 1 LIMIT
  lru_crawler metadump|mgdump all
  flush_all [DELAY]
  cache_memlimit MIB
  advance POSITION
  refresh_certs
  verbosity N
  version
`

const sharedHelp = `Transactions:
  begin                queue the next commands
  commit|abort [TXID]  end an open or prepared transaction
  commit_once REQUEST_ID
  prepare TXID         for two-phase commit
  prepared             list the held keys
  nowait               do not wait for such keys
  fence NAME TOKEN     require this lock
  after DELAY_MS       delay the next send
  nolimit
Locks:
  lock NAME TTL_MS [WAIT_MS [REQUEST_ID]]
  lockall N NAME... TTL_MS [WAIT_MS [REQUEST_ID]]
  renew NAME TOKEN TTL_MS
  unlock NAME TOKEN
  locks|holders [PREFIX]
Mailboxes:
  send BOX LEN [REQUEST_ID] [noreply]
  recv BOX [WAIT_MS]
  take|claim BOX LEASE_MS [WAIT_MS]
  reserve BOX LEASE_MS WAIT_MS REQUEST_ID [retry|N]
  ack BOX N TOKEN
  lease|release|yield BOX N TOKEN MS
  peek BOX AFTER_N
  mailboxes|backlog|backlog_retries [PREFIX]
  purge locks|mailboxes all
  purge locks|mailboxes prefix|name NAME
  purge message BOX N
Watch:
  watch all [after POSITION]
  watch prefix|key KEY [after POSITION]
  watch log [status]
  position
  list PREFIX [after|before KEY] [reverse] [limit N] [values]
  keys all
  keys prefix PREFIX
Other:
  snapshot
  backup [stream]
  backup_verified [MS]
  backup_archived IDENTITY TIME
  protocol NAME  switch to weensy or memcache
  auth USER PASSWORD
  role
  shards [VERSION]
  identity
  help
  quit
END
`

// helpReplies fit in a small buffer, so help works when the buffer budget is used up.
var helpReplies = [...]string{
	wire.Weensy:   strings.ReplaceAll(weensyHelp+sharedHelp, "\n", "\r\n"),
	wire.Memcache: strings.ReplaceAll(memcacheHelp+sharedHelp, "\n", "\r\n"),
}

// helpReply lists the commands of the connection's protocol.
type helpReply struct{ basicActivity }

func (helpReply) executing() bool { return false }

func (helpReply) step(s *Session) {
	reply := helpReplies[s.idle.dialect]
	fits := s.require(len(reply))
	if !fits {
		s.postponeOrRefuse()
		return
	}
	s.out.buf = append(s.out.buf, reply...)
	s.endActivity()
}
