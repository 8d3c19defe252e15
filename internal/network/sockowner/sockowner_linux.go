package sockowner

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// These are the structures of sock_diag(7). Unlike /proc/net/tcp, it finds one socket without walking all the others,
// which would take milliseconds in a failover.
type (
	socketID struct {
		Port, PeerPort       [2]byte // in the network's order
		Address, PeerAddress [16]byte
		Interface            uint32
		Cookie               uint64
	}
	question struct {
		Family, Protocol, Extensions, _ uint8
		States                          uint32
		ID                              socketID
	}
	answer struct {
		Family, State, Timer, Retransmits uint8
		ID                                socketID
		Expires, Unread, Unsent           uint32
		UID, Inode                        uint32
	}
)

// loopbackIndex is the same in every network namespace.
const loopbackIndex = 1

// ownerOf returns the account that has a TCP socket open. Without a peer, that is the socket which listens.
func ownerOf(socket, peer netip.AddrPort) (uid int, err error) {
	// Without the interface, a socket that is bound to it wouldn't be found.
	id := socketID{Interface: loopbackIndex, Cookie: math.MaxUint64}
	q := question{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, ID: id}
	if socket.Addr().Is4() {
		q.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(q.ID.Port[:], socket.Port())
	binary.BigEndian.PutUint16(q.ID.PeerPort[:], peer.Port())
	copy(q.ID.Address[:], socket.Addr().AsSlice())
	copy(q.ID.PeerAddress[:], peer.Addr().AsSlice())
	a, err := ask(q)
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return 0, fmt.Errorf("can't find out which account has the other end of the connection: %w", err)
	}
	// A socket that was closed has no inode, and may seem to be root's. For one that is gone, the kernel may answer
	// with a listener on the same port.
	if a.Inode == 0 || a.ID.PeerPort != q.ID.PeerPort {
		return 0, errNoSocket
	}
	return int(a.UID), nil
}

func ask(q question) (a answer, err error) {
	kernel, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return a, err
	}
	defer func() { _ = kernel.Close() }()
	data, _ := binary.Append(nil, binary.NativeEndian, q) // its size is fixed
	header := netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request}
	replies, err := kernel.Execute(netlink.Message{Header: header, Data: data})
	if err != nil || len(replies) == 0 {
		return a, err
	}
	_, err = binary.Decode(replies[0].Data, binary.NativeEndian, &a)
	return a, err
}
