package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/janpfeifer/gonb/gonbui"

	"logbook/internal/testcache"
)

// In a tutorial notebook, a broker keeps running after the cell that started it has finished. Its PID and addresses
// are saved in a state file, so that later cells can find it.

// brokerProcess is the content of a broker's state file.
type brokerProcess struct {
	PID     int    `json:"pid"`
	Address string `json:"address"`
	Kafka   string `json:"kafka"` // address of the Kafka listener
	Data    string `json:"data"`  // data directory; also used to tell the broker from another process that reuses its PID
	// Flags are the extra arguments to "logbook serve".
	Flags []string `json:"flags,omitempty"`
}

// maxLifetime is how long a broker keeps running if its lesson is abandoned.
const maxLifetime = "1h"

func brokerFile(lesson string) string { return scratchPath(lesson) + ".broker" }

func readBroker(lesson string) (p brokerProcess, ok bool) {
	data, err := os.ReadFile(brokerFile(lesson))
	if errors.Is(err, os.ErrNotExist) {
		return p, false
	}
	must(err)
	if json.Unmarshal(data, &p) != nil || p.PID <= 0 {
		return brokerProcess{}, false // the state file is incomplete, because the notebook cell that wrote it was interrupted
	}
	return p, true
}

// StartBroker builds and starts a broker for the named tutorial lesson, and returns its address. It first stops any
// broker left by an earlier run and empties the lesson's scratch directory. The flags are passed to "logbook serve".
func StartBroker(lesson string, flags ...string) string {
	StopBroker(lesson)
	Fresh(lesson)
	// Build the binary before choosing ports. A build is slow, and another process could take a chosen port in the
	// meantime.
	buildCommand()
	return startBroker(lesson, freeAddress(), freeAddress(), flags...)
}

// Brokers listen below the operating system's ephemeral port range. A port inside it could be given to another process
// before the broker binds it, or while the broker is down.
const firstPort, portCount = 20000, 10000

// triedPorts holds the ports that freeAddress has considered, so that it never returns one twice.
var triedPorts sync.Map

// freeAddress returns a loopback address with an unused port.
func freeAddress() string {
	var err error
	for range 100 {
		port := firstPort + rand.IntN(portCount)
		if _, tried := triedPorts.LoadOrStore(port, true); tried {
			continue
		}
		// Use the UDP port with the same number as a lock on the TCP port. Other notebooks take the same lock, so they
		// cannot pick the TCP port even while this broker is stopped.
		var reservation net.PacketConn
		if reservation, err = net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", port)); err != nil {
			continue
		}
		triedPorts.Store(port, reservation) // keep a reference, so that the garbage collector does not close the reserving socket
		var ln net.Listener
		if ln, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			must(ln.Close())
			return ln.Addr().String()
		}
	}
	panic(fmt.Sprintf("lab: found no free port for a broker: %v", err))
}

// RestartBroker restarts a killed broker with the same data directory, ports and flags.
func RestartBroker(lesson string) string {
	p, ok := readBroker(lesson)
	if !ok {
		panic("lab: there is no broker to restart; run the lesson from the top")
	}
	if p.isRunning() {
		panic(fmt.Sprintf("lab: the broker of %q is still running; call KillBroker first", lesson))
	}
	return startBroker(lesson, p.Address, p.Kafka, p.Flags...)
}

// buildCommand builds the logbook command, unless it is up to date, and returns its path.
var buildCommand = sync.OnceValue(func() string {
	testcache.DependOnCommand()
	dir, ok := buildDir("bin")
	binary := filepath.Join(dir, "logbook")
	if !ok {
		binary = scratchPath("logbook.bin")
	}
	// Build to a temporary path, since another lesson may be running the binary. The path starts as a hard link to the
	// existing binary, so that "go build" can skip linking if nothing changed.
	private := fmt.Sprintf("%s.%d", binary, os.Getpid())
	_ = os.Link(binary, private)
	defer os.Remove(private)
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s", "-o", private,
		"logbook/engine/cmd/logbook")
	build.Dir, _ = projectRoot() // or else the user's module, which may vendor the command as a tool
	if out, err := build.CombinedOutput(); err != nil {
		panic(fmt.Sprintf("lab: building the logbook command: %v\n%s", err, out))
	}
	// Every build touches the binary, which would outdate the cached result of each test that has run it.
	must(os.Chtimes(private, time.Time{}, time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)))
	must(os.Rename(private, binary))
	return binary
})

func startBroker(lesson, address, kafka string, flags ...string) string {
	_, port, err := net.SplitHostPort(address)
	must(err)
	_, kafkaPort, err := net.SplitHostPort(kafka)
	must(err)
	dataDir := filepath.Join(Dir(lesson), "data")
	logs, err := os.Create(filepath.Join(Dir(lesson), "broker.log"))
	must(err)
	defer logs.Close()
	cmd := exec.Command(buildCommand(), "serve", "--broker-port", port, "--kafka-port", kafkaPort, "--port", "0", "--data", dataDir, "--lifetime", maxLifetime)
	cmd.Args = append(cmd.Args, flags...)
	cmd.Stdout, cmd.Stderr = logs, logs
	// Outside a notebook, detach the broker so that it outlives this process. In a notebook, it should exit with the
	// Jupyter kernel.
	if !gonbui.IsNotebook {
		detachProcess(cmd)
	}
	must(cmd.Start())
	data, err := json.Marshal(brokerProcess{cmd.Process.Pid, address, kafka, dataDir, flags})
	must(err)
	// Replace the state file atomically, since the cell may be interrupted.
	temp := fmt.Sprintf("%s.%d", brokerFile(lesson), os.Getpid())
	must(os.WriteFile(temp, data, 0o600))
	must(os.Rename(temp, brokerFile(lesson)))
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for range 1000 {
		if isListening(address) && isListening(kafka) {
			return address
		}
		select {
		case err := <-ended:
			output, _ := os.ReadFile(logs.Name())
			panic(fmt.Sprintf("lab: the broker exited during startup: %v\n%s", err, output))
		case <-time.After(10 * time.Millisecond):
		}
	}
	panic("lab: timed out waiting for the broker to listen; see " + logs.Name())
}

func isListening(address string) bool {
	c, err := net.DialTimeout("tcp", address, time.Second)
	if err == nil {
		c.Close()
	}
	return err == nil
}

// Broker returns the address of the lesson's broker.
func Broker(lesson string) string {
	p, ok := readBroker(lesson)
	if !ok {
		panic("lab: there is no broker; run the lesson from the top")
	}
	return p.Address
}

// KafkaBroker returns the address of the Kafka listener of the lesson's broker.
func KafkaBroker(lesson string) string {
	p, ok := readBroker(lesson)
	if !ok {
		panic("lab: there is no broker; run the lesson from the top")
	}
	return p.Kafka
}

// KillBroker sends SIGKILL to the lesson's broker and waits for it to exit.
func KillBroker(lesson string) {
	p, ok := readBroker(lesson)
	if !ok {
		panic("lab: there is no broker to kill; run the lesson from the top")
	}
	signalAndWait(p, syscall.SIGKILL)
}

// StopBroker shuts the lesson's broker down gracefully, if there is one.
func StopBroker(lesson string) {
	p, ok := readBroker(lesson)
	if !ok {
		return
	}
	signalAndWait(p, syscall.SIGTERM)
	must(os.Remove(brokerFile(lesson)))
}

// signalAndWait signals the broker, if it is still running, and waits for it to exit.
func signalAndWait(p brokerProcess, signal syscall.Signal) {
	if !p.isRunning() {
		return // the broker has exited, and its PID may now belong to another process
	}
	if err := kill(p.PID, signal); errors.Is(err, os.ErrProcessDone) {
		return
	} else {
		must(err)
	}
	for range 2000 {
		// Check the ports too: an exiting process can appear to be gone while its sockets are still open.
		if !p.isRunning() && !isListening(p.Address) && !isListening(p.Kafka) {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
	panic(fmt.Sprintf("lab: timed out waiting for the broker (process %d) to exit", p.PID))
}

// isRunning reports whether p.PID is still the broker, by looking for the data directory in its command line.
func (p brokerProcess) isRunning() bool {
	if runtime.GOOS == "linux" { // read /proc, because minimal containers lack the ps command
		args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", p.PID))
		return p.Data != "" && strings.Contains(string(args), p.Data)
	}
	out, err := exec.Command("ps", "-ww", "-o", "stat=,args=", "-p", strconv.Itoa(p.PID)).Output()
	if _, exited := errors.AsType[*exec.ExitError](err); err != nil && !exited {
		panic(fmt.Sprintf("lab: cannot tell whether the broker (process %d) is running: %v; install ps", p.PID, err))
	}
	line := strings.TrimSpace(string(out))
	return err == nil && p.Data != "" && strings.Contains(line, p.Data) && !strings.HasPrefix(line, "Z")
}

// Python runs a script with Logbook's Python client on its import path, and prints its output. It panics after five
// minutes.
func Python(script string) {
	python, err := exec.LookPath("python3")
	if err != nil {
		panic("lab: there is no python3; install Python 3.15 or later")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, python, "-c", script)
	cmd.WaitDelay = time.Second
	cmd.Env = append(os.Environ(), "PYTHONPATH="+Source("engine/sdk/python/src"), "PYTHONDONTWRITEBYTECODE=1")
	out, err := cmd.CombinedOutput()
	fmt.Print(string(out))
	if ctx.Err() != nil {
		panic("lab: timed out after five minutes waiting for the Python script to exit")
	}
	must(err)
}
