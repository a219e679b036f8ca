package wire

// A Dialect is one of the grammars that a listener can speak.
type Dialect uint8

const (
	// Weensy is the WeensyDB dialect: a body ends after its last byte.
	Weensy Dialect = iota
	// Memcache is memcached's classic and meta text: a body ends in \r\n.
	Memcache
	// Binary is memcached's binary protocol. A Parser changes from Memcache to Binary if the
	// first byte of a connection is 0x80. The request encoders and reply parsers are for text only.
	Binary
)

// String returns the name that flags, logs and statistics use.
func (d Dialect) String() string {
	if d == Weensy {
		return "weensy"
	}
	return "memcache"
}

// Limits of the grammar itself; those an operator sets are fields of Parser.
const (
	// MaxKeyLen is the longest key, in bytes.
	MaxKeyLen = 250

	// maxEncodedKey is the length of the longest key in base64. memcached limits the encoded form
	// to MaxKeyLen, which leaves text clients no way to name some keys of binary clients.
	maxEncodedKey = (MaxKeyLen + 2) / 3 * 4

	// MaxLine is how many bytes without \n a request line may have before the
	// connection is closed. As memcached's.
	MaxLine = 2048

	// MaxGetLine is MaxLine for a line that begins with "get ", "gets ", "gat " or "gats ":
	// room for some 4,000 keys of the longest kind. See Parser.LongGets for longer ones.
	MaxGetLine = 1 << 20

	// MaxLocksLine is MaxLine for a line that begins with "lockall ": room for
	// MaxLocks names of the longest kind.
	MaxLocksLine = MaxLine + MaxLocks*(MaxKeyLen+1)

	// MaxMetaTokens is how many tokens a meta line may have, command and key
	// included.
	MaxMetaTokens = 20

	// MaxOpaque is the longest opaque token of a meta request, its O included.
	MaxOpaque = 32

	// maxTokens is where memcached's tokenizer stops looking at a line.
	maxTokens = 23
)
