package load

import (
	"bytes"
	"crypto/sha1"
	"fmt"
	"strconv"
)

// In the workload retries, every job fails once. An operation sends a job, and then claims jobs until one is
// delivered for the second time, which it acknowledges. It releases the others with a delay. If no job is ready,
// it sends another one, so the queue grows until the delay no longer limits the throughput. From then on, the
// average operation has five round trips: send, claim, release, claim and ack.
const (
	sendStep = iota
	claimStep
	releaseStep
	ackStep
)

// The delay of a retry and the lease of a job, in ms.
const retryDelay, jobLease = 10, 60_000

func afterClaim(deliveries int) uint8 {
	switch deliveries {
	case 0:
		return sendStep
	case 1:
		return releaseStep
	}
	return ackStep
}

func afterRelease(int) uint8 { return claimStep }

const retryQueue = "bench-retries"

var mailboxRetry = workload{script: []step{
	sendStep: {request: parse("send " + retryQueue + " %n\r\n%j\r\n"), lines: []pattern{{"SENT #", positive}}},
	claimStep: {
		request: parse(fmt.Sprint("claim ", retryQueue, " ", jobLease, lineEnd)),
		lines:   []pattern{{"MESSAGE " + retryQueue + " ", claimed}},
		empty:   "EMPTY", next: afterClaim,
	},
	releaseStep: {
		request: parse(fmt.Sprint("release ", retryQueue, " %f ", retryDelay, lineEnd)),
		lines:   []pattern{{text: "RELEASED"}},
		next:    afterRelease,
	},
	ackStep: {request: parse("ack " + retryQueue + " %f\r\n"), lines: []pattern{{text: "ACKED"}}},
}}

// In Redis, new jobs are in a list. Leased and delayed ones are in a sorted set, by the time at which they are
// due, so nothing has to move them back. A job begins with a label: one digit that counts its deliveries, an ID
// and a line end. Each delivery changes the label, so the holder of an earlier one can neither release nor
// acknowledge the job. Clients supply IDs and times, so that only a claim needs a script.
const (
	timerSet    = retryQueue + "-timers"
	idDigits    = 18
	labelLength = 1 + idDigits + len(lineEnd)

	newJob     = "0%u\r\n%j"
	claimedJob = "%f\r\n%j"

	claimScript = `local job = redis.call('ZRANGE', KEYS[2], '-inf', ARGV[1], 'BYSCORE', 'LIMIT', '0', '1')[1]
if job then redis.call('ZREM', KEYS[2], job) else job = redis.call('LPOP', KEYS[1]) end
if not job then return false end
job = string.char(job:byte() + 1) .. job:sub(2)
redis.call('ZADD', KEYS[2], ARGV[2], job)
return job`
)

var sortedSetRetry = workload{
	greeting: greeting{resp("SCRIPT", "LOAD", claimScript), []string{"$40"}},
	script: []step{
		sendStep: {request: parse(resp("RPUSH", retryQueue, newJob)), lines: []pattern{{":", positive}}},
		claimStep: {
			request: parse(resp("EVALSHA", scriptID(claimScript), "2", retryQueue, timerSet, "%t", "%e")),
			lines:   []pattern{{"$", labeledLength}, {"", label}},
			empty:   "$-1", next: afterClaim,
		},
		releaseStep: {
			request: parse(resp("ZADD", timerSet, "XX", "CH", "%d", claimedJob)),
			lines:   []pattern{{text: ":1"}},
			next:    afterRelease,
		},
		ackStep: {request: parse(resp("ZREM", timerSet, claimedJob)), lines: []pattern{{text: ":1"}}},
	},
}

func scriptID(script string) string { return fmt.Sprintf("%x", sha1.Sum([]byte(script))) }

// takeClaimed reports whether text is the rest of a reply to claim, and if so, expects the job.
func (c *conn) takeClaimed(text []byte) bool {
	text, age := cutLastWord(text)
	text, count := cutLastWord(text)
	length, receipt, _ := bytes.Cut(text, []byte(" #"))
	return isDigits(age) && c.keepDeliveries(count) && c.keepReceipt(receipt, " ") && c.expectJob(length)
}

func cutLastWord(text []byte) (rest, word []byte) {
	space := bytes.LastIndexByte(text, ' ')
	return text[:max(space, 0)], text[space+1:]
}

// takeLabel reports whether text is a label, and if so, expects the rest of a value of c.size bytes as the job.
func (c *conn) takeLabel(text []byte) bool {
	c.receipt = append(c.receipt[:0], text...)
	isLabel := len(text) == 1+idDigits && isDigits(text)
	if !isLabel || !c.keepDeliveries(text[:1]) {
		return false
	}
	c.expectJobOf(c.size - labelLength)
	return true
}

func (c *conn) keepDeliveries(text []byte) bool {
	var err error
	c.deliveries, err = strconv.Atoi(string(text))
	return err == nil && c.deliveries > 0
}
