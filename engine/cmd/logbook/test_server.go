package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"logbook/engine/internal/testkit/testcontrol"
	"logbook/engine/kafkatest"
	"logbook/internal/faketb"
)

// testServerJSON holds the addresses that test-server prints at startup.
type testServerJSON struct {
	Kafka   string `json:"bootstrap_servers"`
	Logbook string `json:"brokers"`
	Control string `json:"control"`
}

func testServerCommand(o *globalFlags) *cobra.Command {
	var opt kafkatest.Options
	var topics []string
	var controlPort int
	cmd := &cobra.Command{
		Use: "test-server", Short: "Run in-memory brokers with fault injection for your tests", Args: checkArgs(cobra.NoArgs),
		Long: `Test-server runs in-memory brokers on loopback and prints their addresses as one line of JSON:
bootstrap_servers for Kafka clients, brokers for Logbook clients, and control for commands. It
leaves no files behind. It exits on SIGTERM or Ctrl-C, or when a pipe on its standard input is
closed, so it does not outlive a crashed test.

A command is a line of standard input, or a request POST CONTROL/COMMAND/ARGUMENT/… with
percent-encoded arguments. Each is answered by a line of JSON with "ok", and "result" or "error".

` + testcontrol.Help() + `
TYPE is a Kafka request, such as Produce or OffsetCommit. A fault hits the next such request; the
options count=N or count=all select more, and skip=N lets N pass first. client=ID, topic=NAME and
group=NAME select only the requests of one client.id, topic or group.

wait-for-group gives up after 30s, or after timeout=DURATION, and names the partitions that lag.`,
		Example: `  logbook test-server --brokers 3 --port 9092 --control-port 9099 --topic orders:6
  curl -X POST http://127.0.0.1:9099/crash/1
  curl -X POST http://127.0.0.1:9099/fail-request/Produce/NOT_ENOUGH_REPLICAS/count=3`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opt.Brokers < 1 || opt.Brokers > 9 {
				return usageError{fmt.Errorf("--brokers is %d; it must be from 1 to 9", opt.Brokers)}
			}
			if opt.Port < 0 || opt.Port > 65536-opt.Brokers || controlPort < 0 || controlPort > 65535 {
				return usageError{fmt.Errorf("--port is %d and --control-port is %d; every port must be from 0 to 65535", opt.Port, controlPort)}
			}
			var err error
			if opt.Topics, err = parseInitialTopics(topics, max(opt.Partitions, 1)); err != nil {
				return usageError{err}
			}
			opt.Token = o.token
			return runTestServer(cmd.Context(), opt, controlPort, cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
	f := cmd.Flags()
	f.IntVar(&opt.Brokers, "brokers", 1, "number of brokers")
	f.IntVar(&opt.Partitions, "partitions", 1, "number of partitions in automatically created topics")
	f.BoolVar(&opt.NoAutoCreate, "no-auto-create", false, "disable automatic topic creation")
	f.IntVar(&opt.Port, "port", 0, "Kafka port of broker 1; the other brokers take the following ones (default: free ports)")
	f.IntVar(&controlPort, "control-port", 0, "HTTP port for commands (default: a free port)")
	f.StringSliceVar(&topics, "topic", nil, "topic to create at the start, as NAME or NAME:PARTITIONS; may be repeated")
	return withRules(cmd, rules{untilStopped: true, conflicts: []flagRule{startsOwnBrokers}})
}

func parseInitialTopics(specs []string, defaultPartitions int) (map[string]int, error) {
	topics := map[string]int{}
	for _, spec := range specs {
		name, text, explicit := strings.Cut(strings.TrimSpace(spec), ":")
		if _, twice := topics[name]; twice {
			return nil, fmt.Errorf("--topic %s is given twice", name)
		}
		topics[name] = defaultPartitions
		if explicit {
			n, err := strconv.Atoi(text)
			if err != nil || n < 1 {
				return nil, fmt.Errorf("--topic %s: the partition count must be a positive number, as in orders:6", spec)
			}
			topics[name] = n
		}
	}
	return topics, nil
}

func runTestServer(ctx context.Context, opt kafkatest.Options, controlPort int, in io.Reader, out io.Writer) error {
	t := faketb.New("test-server")
	defer t.Close()
	var c *kafkatest.Cluster
	if err := faketb.Catch(func() { c = kafkatest.Start(t, opt) }); err != nil {
		return err
	}
	s := testcontrol.New(t, c, opt.Brokers)
	ln, err := (&net.ListenConfig{}).Listen(ctx, "tcp", fmt.Sprintf("127.0.0.1:%d", controlPort))
	if err != nil {
		return err
	}
	web := &http.Server{Handler: s, ReadHeaderTimeout: 10 * time.Second}
	defer web.Close()
	go func() { _ = web.Serve(ln) }() // returns when the server is closed
	output := testServerJSON{Kafka: c.Bootstrap(), Control: "http://" + ln.Addr().String()}
	var native []string
	for id := 1; id <= opt.Brokers; id++ {
		native = append(native, c.Server(id).Address())
	}
	output.Logbook = strings.Join(native, ",")
	answers := json.NewEncoder(out)
	if err := answers.Encode(output); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		s.ServeLines(in, answers, maxLine)
		if f, ok := in.(*os.File); ok {
			if info, err := f.Stat(); err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeSocket) != 0 {
				stop() // the process that started this server has closed standard input
			}
		}
	}()
	<-ctx.Done()
	return nil
}
