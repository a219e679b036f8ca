package lock

// The usage of a name is the memory of its lock or its messages, which counts against a quota. It leaves
// out waiters, which only a leader has, and stored results, which have their own limit.

func lockUsage(name string) int64 {
	return lockCost + grantCost + heldName + namePadding + int64(len(name))
}

func boxUsage(name string) int64 { return boxCost + namePadding + int64(len(name)) }

// messageUsage returns what a message adds to a mailbox that has so many others. Its body occupies size bytes.
func messageUsage(name string, size, others int) int64 {
	usage := messageCost + int64(size)
	if others == 0 {
		usage += boxUsage(name)
	}
	return usage
}

// use reports a change in the usage of a name.
func (t *Table) use(name string, bytes int64) {
	if t.meter != nil {
		t.meter(name, bytes)
	}
}

// setMeter implements lockstate.Functions.SetMeter.
func (t *Table) setMeter(meter func(name string, bytes int64)) { t.meter = meter }

// usage implements lockstate.Functions.Usage.
func (t *Table) usage(visit func(name string, bytes int64)) {
	for name := range t.heldNames.from("") {
		visit(name, lockUsage(name))
	}
	for name := range t.boxNames.from("") {
		if b := t.boxes.all[name]; b.messages.count > 0 {
			visit(name, boxUsage(name)+int64(b.messages.count)*messageCost+b.bytes+b.padding)
		}
	}
}

// growth implements lockstate.Functions.Growth.
func (t *Table) growth(e Effect, name string) int64 {
	messages := 0
	if b := t.boxes.all[name]; b != nil {
		messages = b.messages.count
	}
	switch e.Kind {
	case Grant:
		if l := t.locks.all[name]; l == nil || l.grant == nil {
			return lockUsage(name)
		}
	case Sent:
		return messageUsage(name, len(e.Body), messages) + maxBodyPadding(int64(len(e.Body)))
	case Removed:
		if m := t.message(name, e.Number); m != nil {
			return -messageUsage(name, cap(m.body), messages-1)
		}
	}
	return 0
}
