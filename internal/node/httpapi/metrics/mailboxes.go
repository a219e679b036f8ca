package metrics

import "weensydb/internal/backend/counters"

// surveyScope ends the help of the figures from counters.Mailboxes.
const surveyScope = " In a cluster, only leaders export it. It lags by a minute for each million mailboxes."

// allMailboxes exports the figures that need no name.
func (o output) allMailboxes(db *counters.DB) {
	m := db.Mailboxes
	o.float("mailbox_failing_seconds",
		"The longest time for which a mailbox has retried jobs, from a third attempt on, while no first attempt has "+
			"succeeded. Mailboxes whose names end in :dead do not count. In a cluster, only leaders export it.",
		db.FailingFor().Seconds())
	o.float("mailbox_oldest_age_seconds",
		"The longest time for which the next message of a mailbox has been ready. Mailboxes whose names end in :dead "+
			"do not count."+surveyScope,
		float64(m.MaxAge)/1000)
	o.float("mailbox_fullest_ratio",
		"The largest share of its limit that any mailbox has reached. Near 1, sends to it are refused."+surveyScope,
		float64(m.Fullest.Percent)/100)
	o.gauge("dead_letters", "Messages in mailboxes whose names end in :dead."+surveyScope, int64(m.DeadLetters))
}

func (o output) largestMailboxes(all *counters.Mailboxes) {
	const scope = " Only the 100 largest mailboxes have it." + surveyScope
	for _, m := range all.Largest {
		name := nameLabel("mailbox", m.Name)
		o.gauge("backlog_messages",
			"Messages in a mailbox, including leased and delayed ones."+scope,
			int64(m.Messages), name...)
		o.gauge("backlog_leased_messages", "Leased messages in a mailbox."+scope, int64(m.Leased), name...)
		o.gauge("backlog_delayed_messages", "Delayed messages in a mailbox."+scope, int64(m.Delayed), name...)
		o.gauge("backlog_retrying_messages",
			"Messages in a mailbox of which an attempt has failed."+scope,
			int64(m.Retrying), name...)
		o.float("backlog_age_seconds",
			"Time for which the next message of a mailbox has been ready, or 0."+scope,
			float64(m.Age)/1000, name...)
		o.float("backlog_full_ratio",
			"The share of its limit that a mailbox has reached."+scope,
			float64(m.Percent)/100, name...)
	}
}
