package wire

import "math"

// fetchedFlags are those of AppendFetch. A multi-get repeats them hundreds of times, so they and
// their reply bypass the tokenizer.
const fetchedFlags = " v f c t"

// parseFetched is parseLine for the usual reply to AppendFetch. If ok is false, r is unchanged.
func (r *Reply) parseFetched(line []byte, limit int) (length int, ok bool) {
	size, rest := cutNumber(line, "VA ")
	if size < 0 || size > int64(limit) {
		return 0, false
	}
	flags, rest := cutNumber(rest, " f")
	cas, rest := cutNumber(rest, " c")
	ttl, end := cutNumber(rest, " t")
	if flags < 0 || flags > math.MaxUint32 || cas < 0 || (ttl < 0 || len(end) > 0) && string(rest) != " t-1" {
		return 0, false
	}
	*r = Reply{}
	r.Kind, r.Line, r.Rest = ReplyMetaValue, line, line[len("VA "):]
	r.Flags, r.CAS, r.TTL = uint32(flags), uint64(cas), ttl
	return int(size), true
}

// cutNumber removes prefix and a decimal number from s. n is -1 if either is missing or n is too large.
func cutNumber(s []byte, prefix string) (n int64, rest []byte) {
	const maxDigits = 19 // they fit a uint64, so an overflow shows in the sign
	i := 0
	for ; i < len(prefix); i++ {
		if i == len(s) || s[i] != prefix[i] {
			return -1, nil
		}
	}
	for ; i < len(s) && s[i]-'0' <= 9; i++ {
		n = n*10 + int64(s[i]-'0')
	}
	if i == len(prefix) || i > len(prefix)+maxDigits || n < 0 {
		return -1, nil
	}
	return n, s[i:]
}
