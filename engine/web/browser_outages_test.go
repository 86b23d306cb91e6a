//go:build exhaustive

package web_test

import (
	"context"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/engine/vfs"
	"logbook/engine/web"
	"logbook/engine/wire"
)

func TestPagesRecoverInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "value", 60)

	var disconnect context.CancelFunc
	heal := func() {
		var connected context.Context
		connected, disconnect = context.WithCancel(t.Context())
		s.intercept.Store(new(interceptor(func(w http.ResponseWriter, r *http.Request, broker http.Handler) {
			if connected.Err() != nil {
				http.Error(w, `{"detail":"the outage"}`, http.StatusServiceUnavailable)
				return
			}

			ctx, cancel := context.WithCancel(r.Context())
			defer cancel()
			defer context.AfterFunc(connected, cancel)()
			broker.ServeHTTP(w, r.WithContext(ctx))
		})))
	}
	heal()

	s.steps = map[string]func(){
		"fail":   func() { disconnect() },
		"heal":   heal,
		"commit": func() { require.NoError(t, s.client.ResetOffsets(t.Context(), "late", wire.CommitOffset{Topic: "t"})) },
	}
	runInBrowser(t, s, "#/topics/t/records", `
		const outage = async (act, recovered) => {
			await step("fail");
			await act();
			await see("The outage. The data shown may be out of date.");
			await step("heal");
			await see(recovered);
			await gone("outage");
		};
		await listed(50);
		await outage(() => press("Show more"), "60 records; end of results.");
		await fill("Show", "live");
		await see("Waiting for new records");
		await outage(() => see("Trying again"), "Waiting for new records");
		await outage(() => location.hash = "#/topics/t/groups", "No group has committed");
		await step("commit");
		await see("lag 60");`)
}

func TestLeaderlessPartitionsInABrowser(t *testing.T) {
	s := startSite(t, 3, nil, nil)
	topic, err := s.client.CreateTopic(t.Context(), wire.CreateTopic{Name: "t", Partitions: 3, Replication: 1})
	require.NoError(t, err)
	lost := slices.IndexFunc(topic.Partitions, func(p wire.Partition) bool { return p.Leader == 3 })
	s.fill("t", lost, "value", 2)
	require.NoError(t, s.cluster.Stop(3))

	s.steps = map[string]func(){"restart": func() { require.NoError(t, s.cluster.Restart(3)) }}
	runInBrowser(t, s, "#/topics/t/records", `
		await see("no leader");
		await press("Produce a record…");
		await fill("Partition", "`+strconv.Itoa(lost)+`");
		await press("Produce");
		await press("Close");
		await see("has no leader, so the record was not stored");
		check(!document.body.innerText.includes("may have been stored"), "no doubt");
		await press("Cancel");

		await step("restart");
		await see("2 records; end of results.");`)
}

func TestStartingBrokerInABrowser(t *testing.T) {
	s := startSite(t, 3, nil, nil)
	s.createTopic("flights", 1)
	require.NoError(t, s.cluster.Stop(1))
	s.cluster.Cut(1)
	require.NoError(t, s.cluster.Restart(1))
	restarted := httptest.NewServer(web.Handler(s.cluster.Server(1), server.DefaultSettings(), slog.New(slog.DiscardHandler)))
	defer restarted.Close()

	s.base, s.steps = restarted.URL, map[string]func(){"heal": s.cluster.Heal}
	runInBrowser(t, s, "#/topics", `
		await see("cannot describe the cluster: broker 1 is not registered with a controller yet");
		await step("heal");
		await see("flights");
		await gone("out of date");`)
}

func TestFrozenBrokerInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	thawed := make(chan struct{})
	s.steps = map[string]func(){
		"freeze": func() {
			s.intercept.Store(new(interceptor(func(w http.ResponseWriter, r *http.Request, broker http.Handler) {
				select {
				case <-thawed:
					broker.ServeHTTP(w, r)
				case <-r.Context().Done():
				}
			})))
		},
		"thaw": func() { s.createTopic("flights", 1); close(thawed) },
	}
	runInBrowser(t, s, "#/topics", `
		await see("There are no topics yet.");
		await step("freeze");
		await see("The broker does not answer. It may be frozen");
		await step("thaw");
		await see("flights");
		await gone("out of date");`)
}

// startSiteWithBadDisk starts a site with the topic t, and the steps fill, hang and heal for the
// disk of one broker.
func startSiteWithBadDisk(t *testing.T, brokers int, bad wire.BrokerID) *site {
	disk := vfs.NewMem()
	var hangs atomic.Bool
	healed := make(chan struct{})
	disk.After = func(vfs.Op) {
		if hangs.Load() {
			select {
			case <-healed:
			case <-t.Context().Done():
			}
		}
	}

	s := startSite(t, brokers, func(c *server.Config) {
		if wire.BrokerID(c.ID) == bad {
			c.Log.FS = disk
		}
	}, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "value", 1)
	s.steps = map[string]func(){
		"fill": func() {
			disk.Inject(func(op vfs.Op) error {
				if op.Kind != vfs.OpWrite {
					return nil
				}
				return &fs.PathError{Op: "write", Path: op.Name, Err: syscall.ENOSPC}
			})
		},
		"hang": func() { hangs.Store(true) },
		"heal": func() { disk.Inject(nil); close(healed) },
	}
	return s
}

func TestBadDisksInABrowser(t *testing.T) {
	const produce = `await press("Produce a record…"); await press("Produce");`
	for name, c := range map[string]struct {
		brokers           int
		bad               wire.BrokerID
		step, then, cause string
	}{
		"full":               {3, 1, "fill", produce, "The disk is full: "},
		"hung":               {3, 1, "hang", "", "a disk write has hung"},
		"full, only broker":  {1, 1, "fill", produce, "The disk is full: "},
		"full, other broker": {3, 2, "fill", produce + `location.hash = "#/brokers";`, "The disk is full: "},
	} {
		t.Run(name, func(t *testing.T) {
			s := startSiteWithBadDisk(t, c.brokers, c.bad)
			runInBrowser(t, s, "#/topics/t/records", strings.NewReplacer("STEP", c.step, "THEN", c.then, "CAUSE", c.cause).Replace(`
				const isNamed = () => [...document.querySelectorAll("#stale, .problems")].some(e => e.textContent.includes("CAUSE"));
				await listed(1);
				await step("STEP");
				THEN
				await until("the cause", isNamed);
				await step("heal");
				await until("the recovery", () => !isNamed() && document.getElementById("stale").hidden);`))
		})
	}
}

// A single broker does not watch its disk, so only a write can show that it hangs.
func TestHungDiskOfASingleBrokerInABrowser(t *testing.T) {
	runInBrowser(t, startSiteWithBadDisk(t, 1, 1), "#/topics/t/records", `
		await step("hang");
		await press("Produce a record…");
		await press("Produce");
		await see("its disk may hang");
		await see("The record may have been stored.");
		await step("heal");
		await press("Cancel");
		await fill("Show", "oldest");
		await see("value 0");`)
}
