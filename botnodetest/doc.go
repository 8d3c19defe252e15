// Package botnodetest runs a bot on a whole cluster inside a unit test: nodes,
// a simulated Discord, users who write messages, and nodes that die.
//
//	func TestCountsGreetings(t *testing.T) {
//		tb := botnodetest.Start(t, newBot, botnodetest.Nodes(3))
//		tb.Say("hello").Expect("greeting number 1")
//		tb.KillLeader()
//		tb.Say("hello").Expect("greeting number 2")
//		if n := tb.KV("greetings"); n != "2" {
//			t.Errorf("%s greetings are counted", n)
//		}
//	}
//
// Nothing is mocked: the nodes run the production code, with its log, elections and take-overs, and
// the simulated Discord numbers, replays and forgets events as Discord does. Only sockets and disks
// are in memory, so three nodes start in some tens of milliseconds and use no port of the machine.
// Tests may run in parallel.
//
// Every step polls for its condition instead of sleeping, and fails the test with a list of what the
// test and the bot have done; BOTNODETEST_LOG=1 adds the nodes' whole log. Everything stops when the test ends.
//
// A killed node is cut off from its peers and from Discord in one instant, like a process under kill -9. But the node
// runs inside the test's process. So a handler that is running on it only sees its context end, and keeps running if it
// ignores that.
package botnodetest
