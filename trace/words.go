package trace

import "fmt"

// String says in a few words what has happened, without where and when.
func (e Event) String() string {
	m := e.Message
	if m == nil {
		m = &Message{}
	}
	switch e.Kind {
	case Start:
		return "starts"
	case Command:
		return "command: " + e.Text
	case Send:
		return fmt.Sprintf("sends %s to %s", m.Kind, m.To)
	case Receive:
		return fmt.Sprintf("receives %s from %s", m.Kind, m.From)
	case Lose:
		return fmt.Sprintf("%s from %s to %s is lost", m.Kind, m.From, m.To)
	case Timer:
		return "timer: " + e.Text
	case Persist:
		if e.Text == "" {
			return "syncs its log"
		}
		return "syncs its log: " + e.Text
	case Notify:
		return "reports: " + e.Text
	case Crash:
		if e.Text == "" {
			return "crashes"
		}
		return "crashes after logging " + e.Text
	case Pause:
		return "pauses"
	case Resume:
		return "resumes"
	case Violation:
		return "violated: " + e.Text
	case Cut:
		return e.Text
	case Heal:
		return "healed: " + e.Text
	}
	return string(e.Kind) + ": " + e.Text // such as Blocked
}
