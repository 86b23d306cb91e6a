package bench

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// relay measures the network baseline: a TCP relay that stores nothing. Each writer sends on one connection and reads
// its bytes back on another.
func (b *Workload) relay(ctx context.Context) (Result, error) {
	in, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return Result{}, err
	}
	defer in.Close()
	out, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return Result{}, err
	}
	defer out.Close()
	var to, from []net.Conn
	var relays sync.WaitGroup
	defer func() {
		for _, c := range append(to, from...) {
			c.Close()
		}
		relays.Wait()
	}()
	for range b.Writers {
		ends, err := connectRelay(in, out)
		if err != nil {
			return Result{}, err
		}
		to, from = append(to, ends.to), append(from, ends.from)
		relays.Go(func() {
			// Copy through a user-space buffer, as a broker does. Zero-copy splice(2) would make the baseline unrealistically
			// fast.
			buf := make([]byte, 64<<10)
			_, _ = io.CopyBuffer(struct{ io.Writer }{ends.relayOut}, struct{ io.Reader }{ends.relayIn}, buf)
			ends.relayIn.Close()
			ends.relayOut.Close()
		})
	}
	c := b.startMeasurement()
	size := b.Batch * b.Size
	err = b.runWriters(ctx, c, func(w int, due time.Time) error {
		sent := make(chan error, 1)
		go func() { _, err := to[w].Write(bytes.Join(b.newBatch(), nil)); sent <- err }()
		_, err := io.ReadFull(from[w], make([]byte, size))
		if werr := <-sent; werr != nil {
			return werr
		}
		if err == nil {
			c.observe(b.Batch, due)
		}
		return err
	})
	return b.result("relay", c), err
}

type pipeEnds struct{ to, relayIn, relayOut, from net.Conn }

func connectRelay(in, out net.Listener) (p pipeEnds, err error) {
	if p.to, err = net.Dial("tcp", in.Addr().String()); err != nil {
		return p, err
	}
	if p.relayIn, err = in.Accept(); err != nil {
		return p, err
	}
	if p.from, err = net.Dial("tcp", out.Addr().String()); err != nil {
		return p, err
	}
	p.relayOut, err = out.Accept()
	return p, err
}

// file measures the disk baseline: sequential writes to one file, with an fsync after each batch.
func (b *Workload) file(ctx context.Context) (Result, error) {
	f, err := os.CreateTemp("", "logbook-bench-")
	if err != nil {
		return Result{}, err
	}
	defer os.Remove(f.Name())
	defer f.Close()
	const size = 64 << 20
	if err := f.Truncate(size); err != nil {
		return Result{}, err
	}
	c := b.startMeasurement()
	at := int64(0)
	for time.Now().Before(c.end) && ctx.Err() == nil {
		due := time.Now()
		all := bytes.Join(b.newBatch(), nil)
		if at+int64(len(all)) > size {
			at = 0
		}
		if _, err := f.WriteAt(all, at); err != nil {
			return Result{}, err
		}
		if err := f.Sync(); err != nil {
			return Result{}, err
		}
		at += int64(len(all))
		c.observe(b.Batch, due)
	}
	return b.result("file", c), ctx.Err()
}
