// Package author runs bots that are written with the author's API on clusters in one process, on a virtual clock:
// leaders die, commands are registered once, timers ring once, and the store counts each greeting once.
//
// With -full the tests of timers and draws have 100,000 timers and 1,000 draws.
package author
