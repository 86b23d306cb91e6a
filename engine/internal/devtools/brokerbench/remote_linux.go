package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

// newRemoteDialer creates a network namespace for the clients and connects it to the current one with a veth pair. The
// returned function dials a port of the current namespace from the new one, whichever host the address names.
func newRemoteDialer() (dialFunc, error) {
	current, err := os.Open("/proc/self/ns/net")
	if err != nil {
		return nil, err
	}
	defer current.Close()
	inNamespace := make(chan func())
	go func() {
		runtime.LockOSThread() // a namespace belongs to a thread
		for f := range inNamespace {
			f()
		}
	}()
	do := func(f func() error) error {
		result := make(chan error)
		inNamespace <- func() { result <- f() }
		return <-result
	}
	err = do(func() error {
		if err := syscall.Unshare(syscall.CLONE_NEWNET); err != nil {
			return fmt.Errorf("creating a network namespace: %w; run brokerbench under unshare --map-root-user --net", err)
		}
		return runIP("link add name clients type veth peer name brokers netns /proc/self/fd/3", "clients", clientHost, current)
	})
	if err == nil {
		err = runIP("link set lo up", "brokers", brokerHost)
	}
	return func(ctx context.Context, network, address string) (c net.Conn, err error) {
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		err = do(func() (err error) {
			c, err = new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(brokerHost, port))
			return err
		})
		return c, err
	}, err
}

// runIP runs a command of ip(8), and then gives a device an address and brings it up. files become
// the descriptors from 3.
func runIP(command, device, host string, files ...*os.File) error {
	script := fmt.Sprintf("ip %s && ip address add %s/30 dev %s && ip link set %[3]s up", command, host, device)
	cmd := exec.Command("sh", "-c", script)
	cmd.ExtraFiles = files
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}
