package setup

import (
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"weensydb/internal/cli/serve"
)

// runningPath keeps the settings of a server that has not restarted since its configuration changed.
const runningPath = configDir + "/running.toml"

// surveyRestart finds the settings for which the server must restart, and the next content of runningPath.
// That file is valid for one start of the service, which systemd identifies by an invocation ID.
func (in *installation) surveyRestart() error {
	if in.after.kind == noData {
		return nil
	}
	id, err := in.run("systemctl", "show", "--property=InvocationID", "--value", serverUnit)
	if err != nil {
		return err
	}
	saved, _, err := in.read(runningPath)
	if err != nil {
		return err
	}
	heading := "# The server has started with these settings, as invocation " + id + " of its service.\n"
	running := in.current
	if earlier, err := parseConfig(saved); err == nil && strings.HasPrefix(saved, heading) {
		running = earlier
	}
	if running, err = in.withGroup(running); err != nil {
		return err
	}
	in.pending = serve.NeedRestart(running, in.wanted)
	if id == "" || len(in.pending) == 0 {
		return nil
	}
	settings, err := toml.Marshal(running)
	in.running = heading + string(settings)
	return err
}

// rememberRunning adds the change of runningPath, in an order in which a killed run forgets no restart.
func (in *installation) rememberRunning(changes []change) []change {
	if in.running == "" {
		return append(changes, removal(in.path(runningPath)))
	}
	return slices.Insert(changes, 0, privateFile(in.path(runningPath), in.running))
}
