package server_test

import (
	"flag"
	"slices"
	"testing"

	"weensydb"

	"go.uber.org/goleak"

	"weensydb/internal/server"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/testutil/late"
)

var portable = flag.Bool("portable", false, "run all tests on the portable driver, also where there are event loops")

// open opens the databases of the tests.
var open = weensydb.Open

// TestMain fails the package if any goroutine outlives the tests.
func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	dbtest.StartAtZero()
	flag.Set("test.parallel", "16") // many parallel tests only wait for a timeout
	flag.Parse()
	server.SetPortable(*portable)
	// After a wrong password, the hasher pauses for as long as the hash took, which can outlast the last test.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("weensydb/internal/auth.(*hasher).run"))
}

// TestPortableDriver repeats, on the portable driver, the tests that have most to
// do with a driver. Where there are no event loops, all others run on it too, and with
// -portable.
func TestPortableDriver(t *testing.T) {
	testutil.Heavy(t)
	if *portable {
		t.Skip("all tests do")
	}
	server.SetPortable(true)
	t.Cleanup(func() { server.SetPortable(false) }) // after the parallel subtests
	inPlainRun := []string{"DriverIsWoken", "Abort", "BackupCommand", "MaxConns", "HalfClose", "DrainAnswers", "LockRush", "Prepared", "Resign", "WatchEnd", "Refusal"}
	for name, test := range map[string]func(*testing.T){
		"DriverIsWoken":    server.TestDriverIsWoken,
		"BusyLogAtTheEnd":  server.TestBusyLogAtTheEnd,
		"SlowLogIsNotIdle": server.TestSlowLogIsNotIdle,
		"Abort":            server.TestAbort,
		"BackupCommand":    server.TestBackupCommand,
		"RequestTimeout":   TestRequestTimeout,
		"IdleTimeout":      TestIdleTimeout,
		"WriteTimeout":     TestWriteTimeout,
		"MaxConns":         TestMaxConns,
		"StatsUsers":       TestStatsUsers,
		"UserLimit":        TestOneUserCannotHoldAllConnections,
		"SilentConns":      TestSilentConnectionsMakeRoom,
		"StalledClients":   TestStalledClients,
		"PromptClients":    TestPromptClientsWait,
		"HalfClose":        TestHalfClose,
		"DrainAnswers":     TestDrainAnswers,
		"DrainEnds":        TestDrainEnds,
		"DrainUnderLoad":   TestDrainUnderLoad,
		"LockRush":         TestLockRush,
		"LockWaitAtStop":   TestLockWaitAtStop,
		"Prepared":         TestWaitForPrepared,
		"PreparedInVain":   TestWaitForPreparedEnds,
		"Resign":           TestResignEndsEverySession,
		"ResignUnderLoad":  TestResignUnderLoad,
		"Dismiss":          TestDismissEndsTheCurrentSessions,
		"WatchIdle":        TestWatchOutlastsIdleTimeoutAndHalfClose,
		"WatchMemory":      TestWatchHoldsNothingWhenIdleOrClosed,
		"WatchSlow":        TestSlowWatcherIsDisconnectedWithItsPosition,
		"WatchEnd":         TestWatchEndsWithTheServer,
		"WatchRights":      TestWatchEndsWhenRightsAreLost,
		"ListenerOptions":  TestListenerOptions,
		"RefreshCerts":     TestRefreshCerts,
		"States":           TestConnectionStates,
		"Refusal":          TestMutedSessionExecutesLaterWrites,
		"AbortFrozen":      TestAbortWithAFrozenLog,
	} {
		if testutil.Full() || slices.Contains(inPlainRun, name) {
			t.Run(name, test)
		}
	}
}

// TestLateBackend repeats tests through a backend that answers every call later, from another goroutine.
func TestLateBackend(t *testing.T) {
	testutil.SoakOnly(t)
	open = late.Open
	t.Cleanup(func() { open = weensydb.Open }) // after the parallel subtests
	for name, test := range map[string]func(*testing.T){
		"Linearizable":   TestLinearizable,
		"Dialect":        TestDialect,
		"Memcached":      TestMemcached,
		"Transactions":   TestTransactionStorm,
		"LargeValues":    TestLargeValues,
		"IdleMemory":     TestIdleKeepsNothing,
		"Prepared":       TestWaitForPrepared,
		"PreparedInVain": TestWaitForPreparedEnds,
		"LockQueue":      TestLockQueue,
		"LockWaitAtStop": TestLockWaitAtStop,
		"Mailbox":        TestMailboxTake,
		"Purge":          TestPurge,
		"Prefixes":       TestLocksTakenTogetherNeedAllPrefixes,
		"CacheDump":      TestCacheDump,
	} {
		t.Run(name, test)
	}
}
