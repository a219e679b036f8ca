package main

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
)

// isolated is the environment variable that tells the test binary that it has its own namespaces.
const isolated = "TEST_ISOLATED"

// TestKubernetes installs the chart on a real API server, and runs the pods as processes. It runs
// itself again in new namespaces, from which it can reach nothing, and in which nothing outlives it.
func TestKubernetes(t *testing.T) {
	if os.Getenv(isolated) == "" {
		testutil.NeedTools(t, "helm", "kube-apiserver", "kube-controller-manager", "etcd", "ip", "git", "tar", "openssl")
		if os.Geteuid() != 0 {
			testutil.Lacks(t, "root, for chroot and network namespaces")
		}
		_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
		cmd := exec.Command(os.Args[0], "-test.v", "-test.timeout=10m", "-test.parallel=12", "-test.run=^TestKubernetes$/"+subtests)
		cmd.Env = append(os.Environ(), isolated+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID}
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		must(t, cmd.Start())
		t.Parallel() // only now, so that the child also runs during TestInstall, which cannot be parallel
		err := cmd.Wait()
		t.Log(&out)
		must(t, err)
		return
	}
	syscall.Umask(0o022)
	im, api := buildImage(t, shell{dir: ".."}, "off"), startAPIServer(t) // TestInstall is still compiling with the profile
	t.Run("settings", func(t *testing.T) {
		t.Parallel()
		compareSettings(t, im)
	})
	for name, test := range map[string]func(*namespace){
		"cache": testCaches, "cache-volume": testCacheVolume, "single": testSingleNode, "cluster": testCluster, "shards": testShards,
		"rollout": testRollout, "rollout-large": testLargeRollout, "rollout-old": testOldRollout(true), "rollout-old-client-side": testOldRollout(false),
		"in-place": testInPlace, "conventions": testConventions, "assigned-user": testAssignedUser, "archiver": testArchiver,
		"fleet-name": testFleetName, "sharing": testSharing, "lost-volumes": testLostVolumes,
		"added-later": testAddedLater,
	} {
		t.Run(name, func(t *testing.T) {
			if name != "single" && name != "cluster" && name != "cache" {
				testutil.SoakOnly(t)
			}
			t.Parallel()
			test(newNamespace(t, api, im, name))
		})
	}
}
