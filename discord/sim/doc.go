// Package sim (not public API) is a Discord that runs on loopback: a gateway, a REST API and a
// ledger of everything that crossed them. It is shaped like httptest.Server:
//
//	srv := sim.New(sim.Options{Guilds: 3})
//	if err := srv.Start(); err != nil { ... }
//	defer srv.Close()
//	// point a bot at srv.APIURL() with srv.Token()
//
// The simulator must not share a bug with the code that it tests. So it imports only the types of
// package discord, and neither the gateway client, the limiter nor the scanners; it parses with
// encoding/json only. Its own behavior is in turn checked against discord.js and discordgo
// (test/clients).
//
// The simulator refuses the requests that Discord refuses. Server.Deny, DeleteChannel and CloseDMs set up such cases.
//
// Behavior that Discord doesn't document is a field of Switches; the zero value is what the project
// assumes. See docs/design/sim.md.
//
// The package is for tests only: it keeps a bounded number of messages, speaks no ETF, and carries no
// voice media.
package sim
