//go:build !race

package rawio

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// WrapPacketConn returns c with cheaper reads and writes if it is a UDP socket of IPv4, and else c.
func WrapPacketConn(c net.PacketConn) net.PacketConn {
	udp, ok := c.(*net.UDPConn)
	if !ok {
		return c
	}
	raw, err := udp.SyscallConn()
	if local, _ := udp.LocalAddr().(*net.UDPAddr); err != nil || len(local.IP) != net.IPv4len {
		return c
	}
	return &packetConn{UDPConn: udp, raw: raw}
}

type packetConn struct {
	*net.UDPConn
	raw syscall.RawConn
}

// portOf returns the bytes of an address's port, which are in the network's order.
func portOf(addr *syscall.RawSockaddrInet4) []byte { return (*[2]byte)(unsafe.Pointer(&addr.Port))[:] }

// ReadFrom implements net.PacketConn.
func (c *packetConn) ReadFrom(p []byte) (int, net.Addr, error) {
	var from syscall.RawSockaddrInet4
	var n uintptr
	var errno syscall.Errno
	err := c.raw.Read(func(fd uintptr) (done bool) {
		size := uint32(unsafe.Sizeof(from))
		n, _, errno = syscall.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))),
			uintptr(len(p)), 0, uintptr(unsafe.Pointer(&from)), uintptr(unsafe.Pointer(&size)))
		return errno != syscall.EAGAIN
	})
	switch {
	case err != nil:
		err = errors.Unwrap(err) // it is an OpError of "raw-read"
	case errno != 0:
		err = os.NewSyscallError("recvfrom", errno)
	default:
		sender := netip.AddrPortFrom(netip.AddrFrom4(from.Addr), binary.BigEndian.Uint16(portOf(&from)))
		return int(n), net.UDPAddrFromAddrPort(sender), nil
	}
	return 0, nil, &net.OpError{Op: "read", Net: "udp", Source: c.LocalAddr(), Err: err}
}

// WriteTo implements net.PacketConn. A datagram that isn't sent at once goes through an ordinary write.
func (c *packetConn) WriteTo(p []byte, addr net.Addr) (int, error) {
	isSent := false
	if udp, ok := addr.(*net.UDPAddr); ok && udp.IP.To4() != nil {
		to := syscall.RawSockaddrInet4{Family: syscall.AF_INET, Addr: [4]byte(udp.IP.To4())}
		binary.BigEndian.PutUint16(portOf(&to), udp.AddrPort().Port())
		_ = c.raw.Write(func(fd uintptr) (done bool) { // the ordinary write fails likewise
			_, _, errno := syscall.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(unsafe.SliceData(p))),
				uintptr(len(p)), 0, uintptr(unsafe.Pointer(&to)), unsafe.Sizeof(to))
			isSent = errno == 0
			return true
		})
	}
	if isSent {
		return len(p), nil
	}
	return c.UDPConn.WriteTo(p, addr)
}
