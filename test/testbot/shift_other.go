//go:build !(clockshift && linux && amd64)

package main

// shiftClock does nothing in this build. test/chaos leaves the faults of clocks out then.
func shiftClock(string) {}
