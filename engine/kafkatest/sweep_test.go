package kafkatest_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
	"logbook/internal/faketb"
	"logbook/internal/race"
	"logbook/internal/testcache"
)

const pause = 100 * time.Millisecond

var (
	virtual  = kafkatest.Options{InMemory: true, SweepOutage: sweepOutage()}
	oneTopic = kafkatest.Options{InMemory: true, Topics: map[string]int{"orders": 1}}
)

// sweepOutage shortens the outage under the race detector, where a producer's retries during a
// full one can take so long that the sweep reports a hang.
func sweepOutage() time.Duration {
	if race.Slowdown > 1 {
		return 10 * time.Second
	}
	return 0
}

// withFullOutage is for a service that gives up only after a shortened outage has ended.
func withFullOutage(sweep sweepFunc) sweepFunc {
	return func(t testing.TB, opt kafkatest.Options) {
		opt.SweepOutage = 0
		sweep(t, opt)
	}
}

var correctServices = map[string]sweepFunc{
	"shop":                 shop{}.sweep,
	"billing":              biller{pause: pause}.sweep,
	"billing-logs-commits": biller{pause: pause, commit: "log errors"}.sweep,
	"billing-marks":        biller{pause: pause, commit: "mark"}.sweep,
	"invoicing":            invoicer{}.sweep,
	"payroll":              payroll{}.sweep,
	"indexer":              indexer{}.sweep,
	"outbox":               outbox{}.sweep,
	"outbox-two-topics":    outbox{twoTopics: true}.sweep,
}

func TestSweepPassesCorrectServices(t *testing.T) {
	t.Parallel()
	for name, sweep := range correctServices {
		t.Run(name, func(t *testing.T) {
			if name != "shop" { // TestBilling sweeps a consumer
				testmode.SkipUnlessExhaustive(t, "it takes seconds")
			}
			sweep(t, virtual)
		})
	}
}

func TestSweepPassesOtherSetups(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for outages on the real clock")
	t.Parallel()
	with := func(opts ...kgo.Opt) sweepFunc { return biller{pause: pause, opts: opts}.sweep }
	for name, c := range map[string]struct {
		sweep sweepFunc
		opt   kafkatest.Options
	}{
		"autocommit":              {biller{pause: pause, commit: "auto"}.sweep, virtual},
		"own client ID":           {with(kgo.ClientID("billing")), virtual},
		"static member":           {with(kgo.InstanceID("billing-0")), virtual},
		"server-side assignor":    {with(kgo.ServerSideBalancer()), virtual},
		"blocked rebalances":      {with(kgo.BlockRebalanceOnPoll()), virtual},
		"random transactional ID": {invoicer{randomID: true}.sweep, virtual},
		"token":                   {payroll{}.sweep, kafkatest.Options{InMemory: true, Token: "secret"}},
		"three brokers":           {invoicer{}.sweep, kafkatest.Options{InMemory: true, Brokers: 3}},
	} {
		t.Run(name, func(t *testing.T) { c.sweep(t, c.opt) })
	}
	for name, sweep := range correctServices {
		t.Run(name+" on sockets", func(t *testing.T) {
			t.Parallel()
			sweep(t, kafkatest.Options{})
		})
	}
}

// job returns a sweep of a job that makes one call, and then calls after with its result.
func job(after func(p *kafkatest.Process, err error) error) sweepFunc {
	return func(t testing.TB, opt kafkatest.Options) {
		kafkatest.Sweep(t, opt, func(_ testing.TB, r *kafkatest.Run) {
			r.Job(func(p *kafkatest.Process) error { return after(p, p.Call(p.Ctx, "save", "x", nil)) })
		})
	}
}

func onError(f func()) sweepFunc {
	return job(func(_ *kafkatest.Process, err error) error {
		if err != nil {
			f()
		}
		return err
	})
}

// bugs maps a name to a sweep that must fail, and a pattern for its output.
var bugs = map[string]struct {
	sweep sweepFunc
	want  string
}{
	"no-idempotence":       {shop{opts: []kgo.Opt{kgo.DisableIdempotentWrite()}}.sweep, `stored twice.*fault: Produce-1/lost-response`},
	"no-acks":              {shop{opts: []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())}}.sweep, `is lost.*fault: Produce-1/lost-request`},
	"limited-retries":      {shop{opts: []kgo.Opt{kgo.RecordRetries(20)}}.sweep, `is dropped.*fault: Produce-1/outage`},
	"confirm-anyway":       {shop{confirmAnyway: true}.sweep, `is lost.*fault: Produce-1/permanent-error.*TOPIC_AUTHORIZATION_FAILED`},
	"no-flush":             {shop{noFlush: true}.sweep, `is dropped`},
	"flush-after-sigterm":  {shop{useCtx: true}.sweep, `is dropped.*fault: buffer-1/sigterm`},
	"commit-first":         {biller{commit: "first", pause: pause}.sweep, `not charged once`},
	"random-request-id":    {biller{randomID: true, pause: pause}.sweep, `not charged once.*fault: charge-1/crash-after.*process 2 starts`},
	"commit-after-failure": {biller{attempts: 1}.sweep, `not charged once.*fault: (poll-1/sigterm|charge-1/lost-request)`},
	"fifty-attempts":       {withFullOutage(biller{attempts: 50, pause: time.Second}.sweep), `not charged once.*fault: charge-1/outage.*\(49 times\)`},
	"skip-on-sigterm":      {biller{skipOnSigterm: true, pause: pause}.sweep, `not charged once.*fault: poll-1/sigterm`},
	"work-in-background":   {biller{commit: "auto", inBackground: true, pause: pause}.sweep, `not charged once.*fault: charge-1/crash-before.*is killed`},
	"never-commit":         {biller{commit: "never"}.sweep, `orders/0: no committed offset.*process 1 hangs.*services_test.go:\d+.*fault: none`},
	"commit-anyway":        {invoicer{commitAnyway: true}.sweep, `not one invoice.*fault: price-1/lost-request`},
	"offsets-outside":      {invoicer{offsetsOutside: true}.sweep, `not one invoice.*fault: EndTxn-1/crash-after`},
	"no-abort-after-write": {payroll{noAbortAfterWrite: true}.sweep, `left the transaction "payroll" open`},
	"abort-after-sigterm":  {payroll{abortWithCtx: true}.sweep, `left the transaction "payroll" open.*/sigterm`},
	"commit-after-sigterm": {payroll{commitWithCtx: true}.sweep, `left the transaction "payroll" open.*-3/sigterm`},

	"ignore-timeouts":  {indexer{"ignore timeouts"}.sweep, `not indexed.*fault: index-1/timeout.*deadline exceeded`},
	"stop-early":       {indexer{"stop early"}.sweep, `not indexed.*fault: index-1/sigterm-after`},
	"concurrent-polls": {indexer{"concurrent polls"}.sweep, `not indexed.*fault: several-polls/index-1/crash-before.*is killed`},
	"skip-poll":        {indexer{"skip poll"}.sweep, `not indexed.*fault: several-polls/index-1/lost-request`},
	"first-result":     {outbox{trust: "first"}.sweep, `a row is lost.*/late-partition-error`},
	"last-result":      {outbox{trust: "last"}.sweep, `a row is lost.*/partition-error`},
	"result-by-index":  {outbox{trust: "index", twoTopics: true}.sweep, `a row is lost.*partition-error`},
	"no-opts":          {sweepJob(writeWithoutOpts), `process 1 bypassed the sweep.*sent Produce`},
	"second-client":    {sweepJob(writeWithSecondClient), `process 1 bypassed the sweep.*sent Produce`},
	"endless-job": {job(func(p *kafkatest.Process, _ error) error {
		for p.Call(p.Ctx, "save", time.Now().String(), nil) == nil {
			time.Sleep(5 * time.Minute)
		}
		return nil
	}), `still working after 2h0m0s`},

	"mark-then-write":     {sweepRelay(markThenWrite), `is lost.*fault: Produce-1/crash-before`},
	"write-in-background": {sweepRelay(writeInBackground), `is lost.*fault: Produce-1/crash-before`},
	"mark-in-transaction": {sweepRelay(markInTransaction), `is lost.*fault: EndTxn-1/crash-before`},
	"stuck-partition":     {sweepStuckPartition, `lag 1.*process 2 hangs`},
	"start-at-end": {
		biller{opts: []kgo.Opt{kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd())}}.sweep,
		`process 1 hangs.*started at the end of orders/0.*oldest offset`,
	},
	"shared-client": {
		sweepSharedClient,
		`Produce requests that bypassed the sweep: 2\..*reached no point`,
	},

	"manual": {func(t testing.TB, _ kafkatest.Options) {
		billing = biller{randomID: true}.run
		TestBilling(t.(*testing.T))
	}, `must be charged once`},
	"hang":  {onError(func() { select {} }), `process 1 hangs: it has made no progress.*sweep_test.go:\d+.*fault: save-1/lost-request`},
	"panic": {onError(func() { panic("oops") }), `process 1 panicked: oops.*fault: save-1/lost-request`},
	"ignore-sigterm": {job(func(p *kafkatest.Process, err error) error {
		for errors.Is(err, context.Canceled) {
			time.Sleep(time.Second)
		}
		return err
	}), `process 1 hangs: it has not returned.*fault: save-1/sigterm`},
	"busy-loop": {job(func(p *kafkatest.Process, _ error) error {
		for {
			p.Call(p.Ctx, "save", "x", nil)
		}
	}), `process 1 hangs in a loop.*fault: none`},
	"spin": {onError(func() {
		for {
			runtime.Gosched()
		}
	}), `the run hangs.*a loop must sleep.*sweep_test.go:\d+.*fault: save-1/lost-request`},
	"never-succeed": {job(func(*kafkatest.Process, error) error { return os.ErrNotExist }), `not succeeded after 10 starts.*file does not exist`},
	"no-point": {func(t testing.TB, opt kafkatest.Options) {
		kafkatest.Sweep(t, opt, func(_ testing.TB, r *kafkatest.Run) { r.Job(func(*kafkatest.Process) error { return nil }) })
	}, `reached no point`},
	"only-the-first-run-works": {func(t testing.TB, opt kafkatest.Options) {
		kafkatest.Sweep(t, opt, func(_ testing.TB, r *kafkatest.Run) {
			if r.Fault == "" {
				r.Job(func(p *kafkatest.Process) error { return p.Call(p.Ctx, "save", "x", nil) })
			}
		})
	}, `no fault was injected: 0 of 7 runs.*points: 1 \(not reached: 1\)`},
}

// TestBug fails, so it runs only in the process that failingSweep starts.
func TestBug(t *testing.T) {
	bug, ok := bugs[os.Getenv("KAFKATEST_BUG")]
	if !ok {
		t.Skip("TestSweepFindsBugs runs this test")
	}
	bug.sweep(t, virtual)
}

func failingSweep(t *testing.T, bug, pattern string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run", pattern, "-test.timeout=5m")
	cmd.Env = append(os.Environ(), "KAFKATEST_BUG="+bug)
	out, _ := cmd.CombinedOutput()
	require.Equal(t, 1, cmd.ProcessState.ExitCode(), "the sweep must fail, and not panic:\n%s", out)
	return string(out)
}

func TestSweepFindsBugs(t *testing.T) {
	t.Parallel()
	slow := []string{
		"offsets-outside", "commit-after-sigterm", "spin", "endless-job", "skip-poll", "last-result",
		"result-by-index", "concurrent-polls", "ignore-timeouts", "stuck-partition", "first-result", "busy-loop",
	}
	for name, bug := range bugs {
		t.Run(name, func(t *testing.T) {
			if slices.Contains(slow, name) {
				testmode.SkipUnlessExhaustive(t, "it takes seconds to fail")
			}
			assert.Regexp(t, "(?s)"+bug.want, failingSweep(t, name, "^TestBug$"))
		})
	}
}

func TestAFailedRunReplaysAlone(t *testing.T) {
	t.Parallel()
	out := failingSweep(t, "manual", "^TestBug$")
	manual, err := os.ReadFile("../../docs/testing-your-program.md")
	require.NoError(t, err)
	assert.Contains(t, string(manual), out[strings.Index(out, "fault: "):strings.Index(out, "replay: ")])
	replay := regexp.MustCompile(`replay: go test -run '(.*)'`).FindStringSubmatch(out)
	require.NotNil(t, replay, out)
	assert.Equal(t, "^TestBug$/^charge-1$/^crash-after$", replay[1])
	assert.Contains(t, failingSweep(t, "manual", replay[1]), "--- FAIL: TestBug/charge-1/crash-after")

	const pattern = "^TestBug$/^several-polls$/^index-1$/^crash-before$"
	assert.Contains(t, failingSweep(t, "concurrent-polls", pattern), "replay: go test -run '"+pattern)
}

func TestSweepInjectsEachFaultOnceAtACall(t *testing.T) {
	t.Parallel()
	type outcome struct {
		fault           kafkatest.Fault
		starts, effects int
		failed, crashed bool
	}
	got := map[string]outcome{}
	kafkatest.Sweep(t, virtual, func(t testing.TB, r *kafkatest.Run) {
		o := outcome{fault: r.Fault}
		r.Job(func(p *kafkatest.Process) error {
			p.Do(func() { o.starts++ })
			err := p.Call(p.Ctx, "save", "x", func() { o.effects++ })
			p.Do(func() { o.failed = o.failed || err != nil })
			return err
		})
		o.crashed = r.Crashed()
		got[runName(t)] = o
	})
	assert.Equal(t, map[string]outcome{
		"":                     {"", 1, 1, false, false},
		"save-1/lost-request":  {kafkatest.LostRequest, 2, 1, true, false},
		"save-1/lost-response": {kafkatest.LostResponse, 2, 2, true, false},
		"save-1/crash-before":  {kafkatest.CrashBefore, 2, 1, false, true},
		"save-1/crash-after":   {kafkatest.CrashAfter, 2, 2, false, true},
		"save-1/sigterm":       {kafkatest.Sigterm, 2, 1, true, false},
		"save-1/outage":        {kafkatest.Outage, 2, 1, true, false},
		"save-1/timeout":       {kafkatest.LostRequest, 2, 1, true, false},
	}, got)
}

func TestCommitsCountFromTheStartingOffset(t *testing.T) {
	t.Parallel()
	for _, committed := range []bool{true, false} {
		var commits int
		kafkatest.Sweep(t, oneTopic, func(t testing.TB, r *kafkatest.Run) {
			if r.Fault == kafkatest.RetriableError {
				commits++
			} else if r.Fault != "" {
				t.Skip("one fault is enough")
			}
			r.Produce("orders", make([]string, 12)...)

			var b biller
			if committed {
				admin, err := kadm.NewOptClient(kgo.SeedBrokers(r.Addrs()...), kgo.Dialer(r.Dial))
				require.NoError(t, err)
				defer admin.Close()
				var offsets kadm.Offsets
				offsets.AddOffset("orders", 0, 10, -1)
				require.NoError(t, admin.CommitAllOffsets(t.Context(), "billing", offsets))
			} else {
				b.opts = []kgo.Opt{kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd().Relative(-2))}
			}

			r.Consumer("billing", []string{"orders"}, func(p *kafkatest.Process) error {
				return b.run(p.Ctx, p.Opts, func(context.Context, string, string) error { return nil })
			})
		})
		assert.Equal(t, 4, commits, "two records, in one poll and in several")
	}
}

func TestSweepReleasesFinishedRuns(t *testing.T) {
	var first weak.Pointer[kafkatest.Cluster]
	kafkatest.Sweep(t, virtual, func(t testing.TB, r *kafkatest.Run) {
		r.Job(func(p *kafkatest.Process) error { return p.Call(p.Ctx, "save", "x", nil) })
		switch runName(t) {
		case "save-1/lost-request":
			first = weak.Make(r.Cluster)
		case "save-1/outage":
			runtime.GC()
			assert.True(t, first.Value() == nil, "the first run's cluster is still in memory")
		}
	})
}

func TestSweepOtherClients(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it builds sarama, and waits on the real clock")
	testcache.DependOn("engine/kafkatest/clienttest")
	testcache.DependOnPackages("./engine/kafkatest")
	cmd := exec.CommandContext(t.Context(), "go", "test", "-C", "clienttest", "-count=1", "-vet=off")
	cmd.Env = append(os.Environ(), "GOWORK=auto")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

func TestSweepSurvivesAMutexThatStopsTheVirtualClock(t *testing.T) {
	t.Parallel()
	finished := false
	kafkatest.Sweep(t, virtual, func(_ testing.TB, r *kafkatest.Run) {
		r.Job(func(p *kafkatest.Process) error {
			if r.Fault == kafkatest.LostResponse {
				var mu sync.Mutex
				mu.Lock()
				time.AfterFunc(time.Millisecond, mu.Unlock)
				mu.Lock()
				p.Do(func() { finished = true })
			}
			return p.Call(p.Ctx, "save", "x", nil)
		})
	})
	assert.True(t, finished)
}

func TestSweepOutsideGoTest(t *testing.T) {
	t.Parallel()
	assert.NoError(t, faketb.Run("cell", func(t testing.TB) { onError(func() {})(t, virtual) }))
	err := faketb.Run("cell", func(t testing.TB) { bugs["panic"].sweep(t, virtual) })
	assert.Regexp(t, "(?s)"+bugs["panic"].want, err)
	err = faketb.Run("cell", func(t testing.TB) { kafkatest.Sweep(t, kafkatest.Options{Port: 9092}, nil) })
	assert.ErrorContains(t, err, "cannot share ports")
}

func TestSweepWaitsForWritesWithoutAResponse(t *testing.T) {
	t.Parallel()
	kafkatest.Sweep(t, kafkatest.Options{InMemory: true, Topics: map[string]int{"orders": 1}}, func(t testing.TB, r *kafkatest.Run) {
		if r.Fault == "" {
			r.DelayRequests(kafkatest.Requests{Type: "Produce"}, pause)
		}
		r.Job(func(p *kafkatest.Process) error {
			client, err := kgo.NewClient(append(p.Opts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))...)
			if err != nil {
				return err
			}
			defer client.Close()
			return client.ProduceSync(p.Ctx, &kgo.Record{Topic: "orders", Value: []byte("a")}).FirstErr()
		})
		if r.Fault == "" || r.Fault == kafkatest.Sigterm { // the other faults may lose such a write
			require.Contains(t, r.Values("orders"), "a")
		}
	})
}
