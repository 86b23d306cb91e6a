// Serve runs your broker on a real port and disk. "make broker" builds and starts it; there is nothing to write here.
package main

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/signal"
	"syscall"

	"logbook/engine/vfs"
	"logbook/tutorials/track/starter/broker"
)

func main() {
	port := flag.Int("port", 9092, "the port for Kafka clients; 0 picks a free one")
	dir := flag.String("data", "mine/data", "the directory of the log")
	flag.Parse()
	if err := serve(*port, *dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func serve(port int, dir string) error {
	ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return fmt.Errorf("%w; choose another port, for example: make broker PORT=19092", err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, func() { ln.Close() })
	fmt.Printf("your broker is listening on %s, with its log in %s; Ctrl-C stops it\n", ln.Addr(), dir)
	fmt.Printf("in another terminal, try: kcat -b %s -L\n", ln.Addr())
	if err := broker.Serve(ln, vfs.OS, dir); err != nil && ctx.Err() == nil {
		return fmt.Errorf("broker.Serve failed: %w", err)
	}
	return nil
}
