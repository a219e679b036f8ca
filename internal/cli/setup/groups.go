package setup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// missingGroup is among the settings of a running server that was started without the group forServices.
const missingGroup = "the group " + string(forServices)

// withGroup returns the settings of the running server, with missingGroup if that applies.
func (in *installation) withGroup(running config) (config, error) {
	installed, _, err := in.read(dropInPath(serverUnit))
	if err != nil {
		return nil, err
	}
	readsSecrets := running.text("tls-key")+running.text("auth-file")+running.text("cluster-key") != ""
	marked := config{}
	maps.Copy(marked, running)
	switch {
	case !strings.Contains(in.next.text(dropInPath(serverUnit)), string(forServices)):
		delete(marked, missingGroup)
	case readsSecrets && !strings.Contains(installed, string(forServices)):
		marked[missingGroup] = "missing"
	}
	return marked, nil
}

// readersOf keeps the files of a running server in the group that it has. Its next start changes that.
func (in *installation) readersOf(f file) access {
	lacksGroup := in.running != "" && slices.Contains(in.pending, missingGroup)
	if lacksGroup && slices.Contains(serverSecrets, f.Path) {
		return forApps
	}
	return f.Readers
}

// prepareGroups returns the group for each kind of access, and creates those that are missing.
func (in *installation) prepareGroups() (map[access]int, error) {
	groups := map[access]int{forAll: anyGroup, forRoot: anyGroup, forPrometheus: in.groupID(forPrometheus)}
	needed := []access{forApps} // every unit names it
	for _, f := range in.next.Files {
		needed = append(needed, f.Readers)
	}
	for _, group := range needed {
		if _, known := groups[group]; known {
			continue
		}
		var err error
		if groups[group], err = in.ensureGroup(group); err != nil {
			return nil, err
		}
	}
	if in.next.has(scrapeCertPath) && groups[forPrometheus] == anyGroup {
		in.warn("%s: Prometheus is not installed; once it is, install this bundle again, so that it can read %s",
			in.next.Machine, scrapeCertPath)
	}
	return groups, nil
}

func (in *installation) ensureGroup(group access) (id int, err error) {
	if id = in.groupID(group); id != anyGroup {
		return id, nil
	}
	if _, err := in.run("groupadd", "--system", string(group)); err != nil {
		return 0, err
	}
	in.record(func() error {
		_, err := in.run("groupdel", string(group))
		return err
	})
	if id = in.groupID(group); id == anyGroup {
		return 0, fmt.Errorf("the group %s is missing although it was created", group)
	}
	return id, nil
}
