package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/serve"
	"weensydb/internal/cli/session"
	"weensydb/internal/cluster/transport"
)

type keyCommand struct {
	New    newKeyCommand    `cmd:"" help:"Write the key file of a new cluster."`
	Add    addKeyCommand    `cmd:"" help:"Step 1: add a new key, which nodes accept but do not use yet."`
	Switch switchKeyCommand `cmd:"" help:"Step 2: use the new key, and still accept the old one."`
	Retire retireKeyCommand `cmd:"" help:"Step 3: remove the old key."`
}

// Help returns the detailed help text.
func (*keyCommand) Help() string {
	return `To replace the key, run add, switch and retire. Each step edits one copy of the key file. Copy the result to every node, and wait until all have reloaded it, before the next step. The cluster stays available throughout.`
}

type (
	newKeyCommand    struct{ KeyFile }
	addKeyCommand    struct{ KeyFile }
	switchKeyCommand struct{ KeyFile }
	retireKeyCommand struct{ KeyFile }
)

func (c *newKeyCommand) Run(s *session.Session) error {
	switch _, err := transport.CreateKey(c.ClusterKey); {
	case errors.Is(err, fs.ErrExist):
		return exit.Refused("%s exists and was not changed; to replace the key of a cluster, start with 'weensydb cluster key add'", textio.Line(c.ClusterKey))
	case err != nil:
		return wrong("--cluster-key", c.ClusterKey, err)
	}
	return s.Say(fmt.Sprintf("wrote the cluster key to %s; copy it to every node, and keep it secret", textio.Line(c.ClusterKey)), nil)
}

func (c *addKeyCommand) Run(s *session.Session) error {
	return c.step(s, transport.StepAdd, "added a new key", "switch")
}

func (c *switchKeyCommand) Run(s *session.Session) error {
	return c.step(s, transport.StepSwitch, "switched to the new key", "retire")
}

func (c *retireKeyCommand) Run(s *session.Session) error {
	return c.step(s, transport.StepRetire, "retired the old key", "")
}

// step runs one step of a rotation and prints the next, if there is one.
func (f *KeyFile) step(s *session.Session, step transport.RotationStep, done, next string) error {
	if _, err := serve.LoadKey(f.ClusterKey); err != nil {
		return wrong("--cluster-key", f.ClusterKey, err)
	}
	if err := transport.RotateKeyFile(f.ClusterKey, step); err != nil {
		return err
	}
	key, err := transport.LoadKey(f.ClusterKey)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("%s; %s now holds %s\nCopy it to every node. ", done, f.ClusterKey, strings.Join(key.Fingerprints(), " and "))
	if next == "" {
		return s.Say(text+"That completes the rotation.", nil)
	}
	return s.Say(text+"When 'weensydb cluster status' shows these keys in this order for all nodes, run:\n  "+
		textio.ShellJoin("weensydb", "cluster", "key", next, "--cluster-key", f.ClusterKey), nil)
}
