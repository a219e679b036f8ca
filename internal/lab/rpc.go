package lab

import (
	"weensydb/internal/lab/models/rpc"
	"weensydb/sim"
)

func remoteCall() *Protocol {
	return &Protocol{
		Name:  "rpc",
		Title: "Remote procedure call: retries, at-most-once execution and binding",
		Facts: []Fact{
			{"states", "The client is IDLE, BINDING (it asks the name service) or CALLING. A server has an incarnation number, " +
				"a reply cache in memory, and a balance on disk. The procedure adds 1 to the balance, so it is not idempotent."},
			{"messages", "CALL carries a request ID and the incarnation that the client is bound to. RESULT answers it, and STALE " +
				"rejects it. A server sends REGISTER to the name service to take or renew a lease. FOUND answers a client's LOOKUP."},
			{"cost", "Exactly 2 datagrams per call: RESULT also acknowledges CALL. A binding costs 2 more."},
			{"failure model", "Messages may be lost, delayed and reordered. Nodes may crash, pause and be partitioned. The client " +
				"sends a request 3 times, 10 ms apart. A lease lasts 30 ms. In retry-storm and load-shedding, the client overlaps calls of " +
				"an idempotent procedure, waits 50 ms for each attempt, and ignores late replies."},
			{"limitations", "A call that fails with \"outcome unknown\" may or may not have been executed. \"Not executed\" after STALE " +
				"assumes that the network does not duplicate datagrams. The name service is a single node."},
			{"remedy", "Store the reply cache atomically with the effect, and replicate both; the request IDs of WeensyDB's RPC API do."},
			{"source", "A. Birrell and B. Nelson, Implementing Remote Procedure Calls, ACM Transactions on Computer Systems 2(1), 1984."},
		},
		Scenarios: []Scenario{
			{
				Name: "one-call", Line: "a call and its result",
				Lesson: "The client stub sends CALL. The server executes the procedure and sends RESULT, which also " +
					"acknowledges the request: 2 datagrams.",
				World: in(timely, costs(bound(1, callAttempts, rpc.Server{}), 2, 1), ""),
			},
			{
				Name: "lost-request", Line: "the request is lost and the client waits forever",
				Lesson: "The CALL is lost. This client has no timer, so it waits for a RESULT that never comes. A local " +
					"call cannot fail in this way. The scenario retransmit cures this.",
				Faults: "lose client->server CALL 1",
				World:  in(lossy, bound(1, 0, rpc.Server{}), callsReturn),
			},
			{
				Name: "retransmit", Line: "the client repeats a lost request: at least once",
				Lesson: "The CALL is lost, and the client sends it again after 10 ms. A call that returns has been " +
					"executed at least once. That is enough for an idempotent procedure, but see lost-reply.",
				Faults: "lose client->server CALL 1",
				World:  in(lossy, without(atMostOnce, bound(1, callAttempts, rpc.Server{})), ""),
			},
			{
				Name: "lost-reply", Line: "the reply is lost and the retry executes the call twice",
				Lesson: "The server makes the deposit, but its RESULT is lost. The client cannot tell that from a lost " +
					"request, so it sends the CALL again, and the server makes a second deposit. The scenario at-most-once cures this.",
				Faults: lostReply,
				World:  in(lossy, bound(1, callAttempts, rpc.Server{}), atMostOnce),
			},
			{
				Name: "at-most-once", Line: "request IDs and a reply cache prevent the second execution",
				Lesson: "The RESULT is lost, as in lost-reply. The server recognizes the ID of the repeated CALL and answers " +
					"from its reply cache. A call that returns has been executed exactly once. If all three attempts go " +
					"unanswered, the client reports \"outcome unknown\".",
				Faults: lostReply,
				World:  in(sim.Model{Loss: 0.3, Repeat: 0.3, Delay: 4 * rpc.Timeout}, bound(2, callAttempts, rpc.Server{CacheReplies: true}), ""),
			},
			{
				Name: "amnesia", Line: "a restart empties the reply cache and the call is executed twice",
				Lesson: "The server makes the deposit and crashes before it replies. It restarts with an empty reply cache, " +
					"so it takes the repeated CALL for a new one. The scenario stale-binding cures this.",
				Faults: "crash server after persist 1 for 3ms",
				World:  in(sim.Model{Loss: 0.3, Crashes: 3}, bound(2, callAttempts, rpc.Server{CacheReplies: true}), atMostOnce),
			},
			{
				Name: "stale-binding", Line: "a restarted server rejects calls for its earlier incarnation",
				Lesson: "The server crashes as in amnesia, and restarts as incarnation 2. It answers the repeated CALL, which " +
					"names incarnation 1, with STALE. The first transmission may have been executed, so the client reports " +
					"\"outcome unknown\", and binds to incarnation 2.\n\nThe server then restarts between two calls. The only " +
					"transmission of call 3 is rejected, so the client can report \"not executed\".",
				Faults: "crash server after persist 2 for 3ms\ncrash server at 23ms for 1ms",
				World:  in(unreliable, bound(2, callAttempts, rpc.Server{CacheReplies: true, RejectStale: true}), ""),
			},
			{
				Name: "binding", Line: "a client finds its server through a name service",
				Lesson: "Server 1 registers with the name service. The client knows only that service, and sends it a LOOKUP. FOUND " +
					"names the server, which the client then calls directly. The second call reuses the binding.",
				World: in(timely, named(2, "1"), ""),
			},
			{
				Name: "dead-server", Line: "a client with a fixed binding fails with its server",
				Lesson: "The server crashes permanently. The client knows no other address, so every further call ends " +
					"with \"outcome unknown\". The scenario rebinding cures this.",
				Faults: "crash server at 8ms",
				World:  in(sim.Model{Deaths: 1}, bound(2, callAttempts, rpc.Server{CacheReplies: true, RejectStale: true}), callsReturn),
			},
			{
				Name: "rebinding", Line: "a lease expires and the client binds to another server",
				Lesson: "Servers 1 and 2 register with the name service, and the client binds to server 1, which then crashes. " +
					"Call 2 ends with \"outcome unknown\". The client does not repeat it elsewhere, because server 2 cannot " +
					"know whether server 1 executed it. Meanwhile the lease of server 1 has expired, so the next LOOKUP finds server 2.",
				Faults: "crash 1 at 8ms",
				World:  in(withDeath(unreliable), named(2, "1", "2"), ""),
			},
			{
				Name: "retry-storm", Line: "retries keep a server overloaded after a burst has ended",
				Lesson: "The server can execute 100 requests a second, and gets 50 calls. After a burst of 10 more, requests wait longer " +
					"than their timeout of 50 ms. Each call is then sent 3 times, which makes 150 requests a second. The queue " +
					"keeps growing, and every reply is too late. The scenario load-shedding cures this.",
				World: in(timely, underLoad(callAttempts, callBurst), timeoutsEnd), Unexplorable: dependsOnTiming,
			},
			{
				Name: "load-shedding", Line: "an overloaded server recovers when it drops the requests that would finish too late",
				Lesson: "The server is overloaded as in retry-storm. From 500 ms on, it drops each request whose client will have given " +
					"up before the reply arrives. All of its work is then useful, so the retries end and the queue empties.",
				World: in(timely, underLoad(callAttempts, callBurst, shedLoad), ""), Unexplorable: dependsOnTiming,
			},
		},
	}
}

const lostReply = "lose server->client RESULT 1"

var (
	lossy      = sim.Model{Loss: 0.3}
	unreliable = sim.Model{Loss: 0.3, Delay: 4 * rpc.Timeout, Crashes: 3, Pauses: 1, Cuts: 1}
)

func withDeath(m sim.Model) sim.Model {
	m.Deaths = 1
	return m
}
