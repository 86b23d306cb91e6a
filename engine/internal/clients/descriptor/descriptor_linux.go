package descriptor

import (
	"errors"
	"strconv"

	"golang.org/x/sys/unix"
)

func unread(fd int) (Backlog, error) {
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return Backlog{}, err
	}

	switch stat.Mode & unix.S_IFMT {
	case unix.S_IFIFO:
		return unreadInPipe(fd)
	case unix.S_IFSOCK:
		return unreadInSocket(fd)
	}
	return Backlog{}, errors.ErrUnsupported
}

// unreadInPipe counts last. A pipe keeps its contents without a reader, so that count is final.
func unreadInPipe(fd int) (Backlog, error) {
	abandoned, err := isAbandoned(fd)
	if err != nil {
		return Backlog{}, err
	}

	n, err := unix.IoctlGetUint32(fd, unix.TIOCINQ) // also known as FIONREAD
	return Backlog{Bytes: int64(n), Abandoned: abandoned}, err
}

// unreadInSocket counts first, because a socket is emptied when its reader leaves. The count
// includes the kernel's overhead.
func unreadInSocket(fd int) (Backlog, error) {
	n, err := unix.IoctlGetUint32(fd, unix.SIOCOUTQ)
	if err != nil {
		return Backlog{}, err
	}

	if abandoned, err := isAbandoned(fd); abandoned || err != nil {
		return discarded, err
	}
	return Backlog{Bytes: int64(n)}, nil
}

func isAbandoned(fd int) (bool, error) {
	polled := []unix.PollFd{{Fd: int32(fd)}}
	_, err := ignoringEINTR(func() (int, error) { return unix.Poll(polled, 0) })
	return polled[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0, err
}

func pathOf(fd int) (string, error) { return "/proc/self/fd/" + strconv.Itoa(fd), nil }
