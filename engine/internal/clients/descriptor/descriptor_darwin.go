package descriptor

import (
	"errors"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// unread cannot use FIONREAD, which on macOS is always 0 at the writing end. Instead:
//
//   - For a pipe, fstat gives the reader's backlog as the size (pipe_stat in XNU's sys_pipe.c).
//     That drops to 0 when the reader leaves, so it holds only if kqueue reports no EOF afterwards.
//   - For a FIFO, kqueue's read filter gives the backlog at either end (vnode_readable_data_count
//     in vfs_vnops.c). It does not report that the reader has left.
func unread(fd int) (Backlog, error) {
	var stat unix.Stat_t
	if err := unix.Fstat(fd, &stat); err != nil {
		return Backlog{}, err
	}
	if stat.Mode&unix.S_IFMT != unix.S_IFIFO {
		return Backlog{}, errors.ErrUnsupported
	}

	event, err := pollRead(fd)
	if err != nil || event.Flags&unix.EV_EOF != 0 {
		return discarded, err
	}
	return Backlog{Bytes: max(stat.Size, event.Data)}, nil
}

// pollRead returns the event of kqueue's read filter, which is zero if the filter is not active.
func pollRead(fd int) (unix.Kevent_t, error) {
	queue, err := unix.Kqueue()
	if err != nil {
		return unix.Kevent_t{}, err
	}
	defer unix.Close(queue)

	var change, event [1]unix.Kevent_t
	unix.SetKevent(&change[0], fd, unix.EVFILT_READ, unix.EV_ADD)
	_, err = ignoringEINTR(func() (int, error) {
		return unix.Kevent(queue, change[:], event[:], &unix.Timespec{})
	})
	if err == nil && event[0].Flags&unix.EV_ERROR != 0 {
		err = unix.Errno(event[0].Data)
	}
	return event[0], err
}

// pathOf does not use /dev/fd, which on macOS only duplicates a descriptor.
func pathOf(fd int) (string, error) {
	path := new([unix.PathMax]byte)

	var pinner runtime.Pinner
	pinner.Pin(path)
	defer pinner.Unpin()

	_, err := unix.FcntlInt(uintptr(fd), unix.F_GETPATH, int(uintptr(unsafe.Pointer(path))))
	return unix.ByteSliceToString(path[:]), err
}
