// Package freeport finds loopback ports for nodes that are killed and started again, in the demo and in tests.
package freeport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

// The range of ports lies below the range that the kernel uses for outgoing connections, because a port must stay free
// while its node is down.
const first, last = 20_000, 32_000

var (
	mu sync.Mutex
	// taken holds the ports that Addr has returned. It also refers to each port's reservation, if any, so that the
	// garbage collector doesn't close the reservation.
	taken = make(map[int]net.Listener)
)

// Addr returns a loopback address that is free for TCP and UDP, and that it hasn't returned before.
func Addr() (string, error) {
	mu.Lock()
	defer mu.Unlock()
	for range 1000 {
		port := first + rand.IntN(last-first)
		if _, ok := taken[port]; ok {
			continue
		}
		reservation, ok := reserve(port)
		if !ok {
			continue
		}
		taken[port] = reservation
		if addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(port)); isFree(addr) {
			return addr, nil
		}
	}
	return "", fmt.Errorf("no free port on 127.0.0.1 between %d and %d", first, last)
}

// reserve keeps Addr in other processes from returning a port while the port's node is down. The reservation is an
// abstract Unix socket, which ends with the process and accepts nothing. Only Linux has abstract sockets.
func reserve(port int) (net.Listener, bool) {
	if runtime.GOOS != "linux" {
		return nil, true
	}
	l, err := net.Listen("unix", "@botnode-port-"+strconv.Itoa(port))
	return l, err == nil
}

func isFree(addr string) bool {
	// A child that is forked meanwhile would hold a copy of the socket, and so the port, until its exec. On other
	// systems, package net takes this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	defer func() { _ = l.Close() }()
	p, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	return p.Close() == nil
}
