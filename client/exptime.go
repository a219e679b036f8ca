package client

import (
	"bytes"
	"fmt"
	"strconv"
	"time"

	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/wire"
)

// exptimeIn is the exptime of what expires after ttl, for use in the request of c.
func (c *call) exptimeIn(ttl time.Duration) int64 {
	p := lowlevel.Properties{TTL: ttl}
	exptime := p.Exptime(time.Now())
	c.exptime = max(c.exptime, exptime)
	return exptime
}

// capExptimes returns a copy of well-formed requests in which no expiry time exceeds limit.
func capExptimes(requests []byte, limit int64) (capped []byte) {
	parser := wire.Parser{Dialect: protocol, MaxItemSize: maxItemSize}
	var r wire.Request
	for {
		size, ok := parser.Next(requests, &r)
		if !ok {
			return append(capped, requests...)
		}
		line, body, _ := bytes.Cut(requests[:size], []byte("\r\n"))
		words := bytes.Split(line, []byte(" "))
		for i := 2; i < len(words); i++ { // after the command and the key
			digits := bytes.TrimLeft(words[i], "TNR")
			flag := bytes.TrimSuffix(words[i], digits)
			n, _ := strconv.ParseInt(string(digits), 10, 64)
			if n > limit && (len(flag) > 0 || r.Op == wire.Touch) {
				words[i] = fmt.Appendf(nil, "%s%d", flag, limit)
			}
		}
		capped = fmt.Appendf(capped, "%s\r\n%s", bytes.Join(words, []byte(" ")), body)
		requests = requests[size:]
	}
}

// expiry is when an item ends that has ttl seconds left, rounded up. The second
// that lies in this last one is taken: so what ends at a whole second, as all that
// was stored with its Expiry does, is told exactly, however often it is stored again.
func expiry(ttl int64, now time.Time) time.Time {
	if ttl < 0 {
		return time.Time{}
	}
	const ages = 1 << 40 // lest a false server's number overflow
	return time.Unix(now.Unix()+min(ttl, ages), 0)
}

// remaining is the inverse of expiry. It is at least a second, because only the server knows whether the item has expired.
func remaining(expiry, now time.Time) time.Duration {
	return max(expiry.Sub(now.Truncate(time.Second)), time.Second)
}
