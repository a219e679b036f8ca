package simulated

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/archive/replay"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil/archivetest"
)

// An audit restores from an archive after a run, and compares the results with the journal. It takes only the
// limits of the periods from the archive, and checks those separately.
type audit struct {
	*archiving
	database  *archive.Database
	periods   []archive.Period
	headers   []*archive.Header
	truncated bool      // the archive is as it was at some time during the run
	clock     time.Time // of the restores; all short lifetimes have ended
}

func (a *archiving) newAudit() *audit {
	identities, err := archive.Identities(a.life, a.store)
	must(a.t, err)
	if len(identities) != 1 {
		a.t.Fatalf("the archive has the databases %v", identities)
	}
	d := &audit{archiving: a, clock: time.Now().Add(time.Minute)}
	d.open(identities[0], func(string) bool { return true })
	return d
}

// open surveys a copy of some objects, in a store without latency.
func (d *audit) open(identity string, wanted func(name string) bool) {
	objects := new(archivetest.Memory)
	for _, name := range d.store.Names("") {
		if wanted(name) {
			objects.Set(name, d.store.Get(name))
		}
	}
	d.database = &archive.Database{Store: objects, Identity: identity}
	d.headers = nil
	survey, err := d.database.Survey(d.life, func(h *archive.Header) { d.headers = append(d.headers, h) })
	must(d.t, err)
	d.periods = survey.Periods
	if !d.truncated {
		must(d.t, errors.Join(survey.Damage...))
	}
}

// run takes the entries that the database has in the end.
func (d *audit) run(live map[string]entry) {
	d.checkPeriods()
	d.checkLatest(live)
	for _, l := range d.lulls {
		d.checkLull(l)
	}
	for _, f := range d.journal.flushes {
		d.checkTime(d.unixMilli(f.call)-1, false)
		d.checkBeforeFlush(f)
	}
	for _, target := range d.targets {
		d.checkTime(d.unixMilli(target), false)
	}
	times := d.eventfulTimes()
	for i := range d.restores {
		d.checkTime(d.unixMilli(pick(d.rng, times...)+upTo(d.rng, d.maxSkew)), i%2 == 0)
	}
	for i := 0; i < d.restores/2 && !d.forked; i++ {
		h := pick(d.rng, d.headers...)
		d.checkPosition(h.After + d.rng.Uint64N(h.Through-h.After+2))
	}
	for n, i := range d.rng.Perm(len(d.headers)) {
		if d.steady || n < d.restores/20 { // a steady run is short, and shows a wrong mark best
			d.checkEarlierArchive(d.headers[i])
		}
	}
	d.verify()
}

// eventfulTimes returns those of the writes, and gives the flushes the weight of many.
func (d *audit) eventfulTimes() (times []time.Duration) {
	for _, c := range d.journal.chapters {
		for _, w := range c.writes {
			if w.decided > d.began-time.Second {
				times = append(times, w.decided)
			}
		}
	}
	weight := len(times) / 20
	for _, f := range d.journal.flushes {
		times = append(times, slices.Repeat([]time.Duration{f.call}, weight)...)
	}
	return times
}

// checkPeriods wants the archive to cover the run, apart from retention and gaps that have a reason.
func (d *audit) checkPeriods() {
	excuses := slices.Clone(d.excuses)
	if d.load.recovered.Load() {
		excuses = append(excuses, shardIsGone)
	}
	if d.clocks.wentBack() { // an archiver that meets a new leader then cannot tell it from a copy
		excuses = append(excuses, "or a clock was set back")
	}
	for m := range d.clocks.skews {
		if m.lostLog || m.status().SnapshotsReceived > 0 {
			excuses = append(excuses, "a snapshot has removed the records")
		}
	}
	for _, p := range d.periods[1:] {
		i := slices.IndexFunc(excuses, func(excuse string) bool { return strings.Contains(p.First.Cause, excuse) })
		if i < 0 {
			d.t.Fatalf("segment %d follows a gap without a reason: %s%s", p.First.Number, p.First.Cause, p.Problem)
		}
		d.counts.add("gaps: "+excuses[i], 1)
	}
	oldest := d.periods[slices.IndexFunc(d.periods, func(p archive.Period) bool { return len(p.Bases) > 0 })].Bases[0]
	promised := max(d.clocks.highest(0, d.began), d.clocks.highest(0, d.now())-d.keep)
	if oldest.Time > d.unixMilli(d.clocks.highest(0, d.began)) {
		d.counts.add("archives shortened by retention", 1)
	}
	if oldest.Time > d.unixMilli(promised) {
		d.t.Errorf("the oldest base is from %d, after %d", oldest.Time, d.unixMilli(promised))
	}
}

func (d *audit) restore(options replay.Options) (map[string]entry, error) {
	options.Now = d.clock
	var backup bytes.Buffer
	_, err := replay.Restore(d.life, []*archive.Database{d.database}, &backup, options)
	if err != nil {
		return nil, err
	}
	return readEntries(backup.Bytes())
}

// delayedFlag is the flags of a message that has a delay.
const delayedFlag = 1

// readEntries returns the items and messages of a backup. Long values are cut off.
func readEntries(backup []byte) (map[string]entry, error) {
	entries := map[string]entry{}
	numbers := map[uint64]bool{}
	_, _, err := wal.ReadSnapshot(bytes.NewReader(backup), "backup", 1, func(block []byte) error {
		return store.Items(block, func(position uint64, data []byte) error {
			r, err := store.ParseRecord(data)
			if err != nil {
				return err
			}
			switch e := &r.Effects[0]; e.Kind {
			case store.Put:
				value := e.AppendValue(nil)
				entries[string(e.Key)] = entry{string(value[:min(len(value), 20)]), e.Item.Flags, e.Item.Expiry}
			case store.Kind(lock.Sent), store.Kind(lock.Enqueued):
				body, number := string(bytes.TrimSpace(e.Lock.Body)), e.Lock.MessageNumber(position)
				if body == "" { // it only takes up space
					return nil
				}
				if _, exists := entries[body]; exists || numbers[number] {
					return fmt.Errorf("the message %s or its number %d exists twice", body, number)
				}
				message := entry{value: strings.Clone(e.Lock.Names[0])}
				if e.Lock.Until != 0 {
					message.flags = delayedFlag
				}
				entries[body], numbers[number] = message, true
			}
			return nil
		})
	})
	return entries, err
}

// check restores a target, and returns nil if that is refused. Only one of the reasons may be given.
func (d *audit) check(kind string, options replay.Options, m moment, reasons ...error) map[string]entry {
	got, err := d.restore(options)
	if i := slices.IndexFunc(reasons, func(reason error) bool { return errors.Is(err, reason) }); i >= 0 {
		d.counts.add(fmt.Sprintf("refused: %s %v", kind, reasons[i]), 1)
		refusal, _ := errors.AsType[*replay.TargetError](err)
		for _, c := range refusal.Candidates {
			options := replay.Options{Target: replay.AtPosition(c.Position), Run: c.Run}
			d.check("candidate position", options, d.journal.atPosition(c.Position))
		}
		return nil
	}
	if !options.ExtendTTL {
		m.expired = d.clock.UnixMilli()
		m.mayExpire = d.unixMilli(d.clocks.highest(0, d.now()))
	}
	if err == nil {
		err = errors.Join(d.journal.explain(&m, got), d.checkEvicted(&m, got))
	}
	if err == nil && d.load.workflow != nil {
		err = d.load.workflow.checkRestore(&m, got)
	}
	if err != nil {
		d.t.Fatalf("restoring %v (%s, truncated: %t): %v", options.Target, kind, d.truncated, err)
	}
	d.counts.add("restored: "+kind, 1)
	if d.journal.isExact(&m) {
		d.counts.add("restored exactly: "+kind, 1)
	}
	return got
}

func (d *audit) checkEvicted(m *moment, got map[string]entry) error {
	for i, key := range d.load.flood.missing {
		at := d.load.flood.missed[i]
		if _, present := got[key]; present && m.includes(span{0, 0, at}) {
			return fmt.Errorf("%s is restored, but was evicted before %v", key, at)
		}
	}
	return nil
}

// uncovered returns the errors for a target that no period covers, or nil.
func (d *audit) uncovered(covers func(archive.Period) bool) []error {
	if slices.ContainsFunc(d.periods, func(p archive.Period) bool { return len(p.Bases) > 0 && covers(p) }) {
		return nil
	}
	return []error{replay.ErrOutside, replay.ErrGap}
}

// atTime returns the moment of a time in Unix ms, and the reasons for which it may be refused.
func (d *audit) atTime(target int64, extend bool) (moment, []error) {
	reading := time.UnixMilli(target).Sub(d.trace.began)
	m := moment{
		includes: func(s span) bool { return s.ack != never && d.clocks.highestInDatabase(s.call, s.ack) < reading },
		end:      d.clocks.passed(reading + time.Millisecond),
	}
	if extend {
		m.expired = target
		m.mayExpire = d.unixMilli(d.clocks.highest(0, m.end))
		m.extendedBy = d.clock.UnixMilli() - target
	}
	reasons := d.uncovered(func(p archive.Period) bool {
		base := p.Bases[0]
		complete := min(p.Last.Complete.Time, d.clock.UnixMilli())
		return base.Time <= target && target <= complete && complete < d.clock.UnixMilli() && (!extend || base.Ended <= target)
	})
	if d.clocks.contradict(reading, d.lastBaseBefore(target)) {
		reasons = append(reasons, replay.ErrAmbiguousTime)
		if d.clocks.highest(0, slices.Max(d.movedBefore[:])) > reading {
			// A move can put the target shard's clock ahead by resetAfter, and a restore may omit records that
			// are that much older than its time by this clock.
			m.includes = func(s span) bool {
				latest := d.clocks.highestInDatabase(s.call, s.ack) + resetAfter
				return s.ack != never && min(latest, d.clocks.highest(0, s.ack)) < reading
			}
		}
		if d.truncated || len(d.periods) > 1 { // a period may end before the second occurrence
			m.includes = func(s span) bool { return d.clocks.highest(0, s.ack) < reading }
		}
	}
	return m, reasons
}

// lastBaseBefore returns a time of the run before which the newest base for a target had not begun.
func (d *audit) lastBaseBefore(target int64) (t time.Duration) {
	if target > d.clock.UnixMilli() { // only a wrong clock has shown it
		return 0
	}
	for _, p := range d.periods {
		for _, base := range p.Bases {
			if max(base.Began, base.Time, base.Ended) <= target {
				t = time.UnixMilli(base.Began).Sub(d.trace.began) - d.maxSkew
			}
		}
	}
	return t
}

func (d *audit) checkTime(target int64, extend bool) map[string]entry {
	m, reasons := d.atTime(target, extend)
	return d.check("time", replay.Options{Target: replay.AtTime(target), ExtendTTL: extend}, m, reasons...)
}

func (d *audit) uncoveredPosition(position uint64) []error {
	return d.uncovered(func(p archive.Period) bool { return p.Bases[0].Position <= position && position <= p.Last.Through })
}

func (d *audit) checkPosition(position uint64) {
	options := replay.Options{Target: replay.AtPosition(position)}
	d.check("position", options, d.journal.atPosition(position), d.uncoveredPosition(position)...)
}

// checkLatest also compares the items that the journal does not have.
func (d *audit) checkLatest(live map[string]entry) {
	got := d.check("latest", replay.Options{}, moment{includes: func(s span) bool { return s.ack != never }, end: never})
	maps.DeleteFunc(live, func(_ string, e entry) bool { return e.expiry != 0 && e.expiry <= d.clock.UnixMilli() })
	excused := func(key string, e entry) bool {
		if key == "filler" { // awaitArchive does not wait for its own last write
			return true
		}
		_, isLive := live[key]
		_, isRestored := got[key]
		return isLive != isRestored && d.mayExpireInMove(key, e)
	}
	maps.DeleteFunc(live, excused)
	maps.DeleteFunc(got, excused)
	d.wantEqual("the latest state", got, live)
}

// mayExpireInMove reports whether a wrong clock had passed an item's expiry by the time that its slot last moved.
// No record shows whether the move has dropped such an item, or copied it before the source's reset removed it.
func (d *audit) mayExpireInMove(key string, e entry) bool {
	reading := d.clocks.highest(0, d.movedBefore[slot.Of([]byte(key))])
	return e.expiry > d.clock.UnixMilli() && e.expiry <= d.unixMilli(reading)
}

func (d *audit) wantEqual(what string, got, want map[string]entry) {
	for _, entries := range []map[string]entry{got, want} {
		for key := range entries {
			if got[key] != want[key] {
				d.t.Fatalf("in %s, %s is %v, want %v", what, key, got[key], want[key])
			}
		}
	}
}

// checkLull also restores each shard by itself.
func (d *audit) checkLull(l lull) {
	target := d.unixMilli(l.middle)
	all := d.checkTime(target, false)
	if all == nil || l.catalog == nil || d.clocks.contradict(l.middle, d.lastBaseBefore(target)) {
		return
	}
	for _, s := range l.catalog.Shards {
		want := maps.Clone(all)
		maps.DeleteFunc(want, func(key string, _ entry) bool {
			if strings.HasPrefix(key, bodyPrefix) || strings.HasPrefix(key, jobPrefix) {
				return s.ID != 0
			}
			return l.catalog.Owner([]byte(key)) != s.ID
		})
		got, err := d.restore(replay.Options{Target: replay.AtTime(target), Shard: &s.ID})
		must(d.t, err)
		d.wantEqual(fmt.Sprintf("shard %d at %v", s.ID, l.middle), got, want)
		d.counts.add("restored: one shard", 1)
	}
}

// checkBeforeFlush finds an acknowledged flush in the headers, and restores its position and the one before.
func (d *audit) checkBeforeFlush(f *flush) {
	if f.delayed || f.ack == never {
		return
	}
	var after, through uint64 = 0, 1 << 62
	for _, c := range d.journal.checkpoints {
		if c.ack < f.call {
			after = max(after, c.position)
		} else if c.call > f.ack {
			through = min(through, c.position)
		}
	}
	var found []uint64
	for _, h := range d.headers {
		for _, listed := range h.Flushes {
			if after < listed.Position && listed.Position <= through {
				found = append(found, listed.Position)
			}
		}
	}
	covered := d.uncovered(func(p archive.Period) bool { return p.Bases[0].Position <= after && through <= p.Last.Through }) == nil
	switch {
	case !covered:
	case len(found) == 0:
		d.t.Fatalf("no header has the flush at %v, between the positions %d and %d", f.call, after, through)
	case len(found) == 1:
		m := moment{includes: func(s span) bool { return s.ack < f.call }, end: f.ack, without: f}
		d.check("position before a flush", replay.Options{Target: replay.AtPosition(found[0] - 1)}, m)
		m = moment{includes: func(s span) bool { return s.ack < f.call || s == f.span }, end: f.ack}
		d.check("position of a flush", replay.Options{Target: replay.AtPosition(found[0])}, m)
	}
}

// checkEarlierArchive restores the newest times of the archive as it was when it ended with a segment.
func (d *audit) checkEarlierArchive(last *archive.Header) {
	if last.Complete.Time == 0 {
		return
	}
	earlier := *d
	earlier.truncated = true
	logs := d.database.Identity + "/log/"
	lastName := fmt.Sprintf("%s%012d", logs, last.Number)
	bases := d.database.Identity + "/base/"
	laterBases := fmt.Sprintf("%s%012d", bases, last.Number+2)
	earlier.open(d.database.Identity, func(name string) bool {
		laterSegment := strings.HasPrefix(name, logs) && name > lastName
		laterBase := strings.HasPrefix(name, bases) && name >= laterBases
		return !laterSegment && !laterBase
	})
	if got := earlier.checkTime(last.Complete.Time-1, false); got != nil && d.steady {
		d.wantEqual("an earlier archive", got, d.checkTime(last.Complete.Time-1, false))
	}
	earlier.checkTime(last.Complete.Time+1+d.rng.Int64N(1000), false)

	complete := time.UnixMilli(last.Complete.Time).Sub(d.trace.began)
	m := moment{includes: func(s span) bool { return d.clocks.highest(0, s.ack) < complete }, end: never}
	reasons := earlier.uncovered(func(p archive.Period) bool { return p.Last.Number == last.Number })
	earlier.check("latest", replay.Options{}, m, reasons...)
	if !d.forked { // it also has the writes after the last mark
		earlier.check("latest by its position", replay.Options{}, d.journal.atPosition(last.Through), reasons...)
	}
}

func (d *audit) verify() {
	verified, err := replay.Verify(d.life, d.database, replay.Resources{})
	must(d.t, err)
	d.counts.add("bases equal to a replay", int(verified.Compared))
}
