//go:build exhaustive

package web_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/wire"
)

// startFreshnessSite starts three brokers with the topic t. Its step produce adds a record to a
// partition that broker 1, which serves the page, does not lead.
func startFreshnessSite(t *testing.T) *site {
	s := startSteadySite(t)
	s.createTopic("t", 3)
	s.steps = map[string]func(){
		"produce": func() { s.produce("t", s.remotePartition("t"), recordAt(1, "k", "produced")) },
		"fill":    func() { s.fill("t", s.remotePartition("t"), "old", 60) },
		"recreate": func() {
			s.recreateTopic("t", 3)
			s.produce("t", 0, wire.Record{Value: []byte("second")})
		},
	}
	return s
}

func TestConfirmationsCountAfreshInABrowser(t *testing.T) {
	s := startFreshnessSite(t)
	runInBrowser(t, s, "#/topics/t/settings", `
		const confirm = async () => {
			await fill("Type t to confirm", "t");
			await press("Delete t");
		};
		await press("Delete…");
		await see("This deletes 0 records in 3 partitions");
		await step("produce");
		await confirm();
		await see("The topic is no longer empty, so it was not deleted.");
		await see("This deletes 1 record in");
		await step("recreate");
		await confirm();
		await see("was deleted and recreated in the meantime");
		await press("Cancel");

		await press("Partitions");
		await press("Add partitions…");
		await step("recreate");
		await press("Add");
		await see("was deleted and recreated in the meantime");
		await press("Cancel");

		await press("Settings");
		await step("produce");
		(await until("the setting", () => document.querySelector("[aria-label='Change retention.ms']"))).click();
		await fill("Value for t", "1d");
		await press("Change");
		await see("Only whole segments are deleted");
		await step("produce");
		await press("Change and delete records");
		await see("Nothing was changed yet");
		await see("of the topic's 3,");
		await press("Cancel");

		await press("Delete…");
		await see("This deletes 3 records");
		await step("produce");
		await confirm();
		await see("The topic has grown");
		await step("produce");
		await confirm();
		await see("There are no topics yet.");`)
}

func TestListsFollowTheTopicInABrowser(t *testing.T) {
	s := startFreshnessSite(t)
	s.steps["trim"] = func() {
		_, err := s.client.DeleteRecords(t.Context(), "t", s.remotePartition("t"), 40)
		require.NoError(t, err)
	}
	runInBrowser(t, s, "#/topics/t", `
		await see("No records.");
		await step("produce");
		await see("1 record; end of results.");
		await fill("Show", "oldest");
		await see("1 record; end of results.");
		await step("produce");
		await see("2 records; end of results.");

		await step("fill");
		await fill("Show", "newest");
		await see("50 records.");
		await step("produce");
		await see("The topic has newer records than this list.");
		await press("Refresh");
		await see("50 records.");
		await gone("newer records");
		await step("trim");
		await see("Some of these records have since been deleted.");
		await press("Refresh");
		await see("23 records; end of results.");`)
}

func TestRecreatedTopicInABrowser(t *testing.T) {
	s := startFreshnessSite(t)
	s.steps["large"] = func() { s.produce("t", 0, wire.Record{Value: []byte(strings.Repeat("old ", 2000))}) }
	s.steps["large"]()
	runInBrowser(t, s, "#/topics/t", `
		// The page does not refresh while text is selected, so these requests are the first to notice.
		await listed(1);
		getSelection().selectAllChildren(document.querySelector("h1"));
		await see("Updates are paused");
		await step("recreate");
		await press("Download CSV");
		await see('Nothing was saved: topic "t" was deleted and recreated');
		getSelection().removeAllRanges();
		document.querySelector(".opener").click();
		getSelection().selectAllChildren(document.querySelector("h1"));
		await until("a refusal", () => document.querySelector(".more .error")?.textContent.includes("recreated"));
		getSelection().removeAllRanges();
		await see("second");

		for (const order of ["newest", "oldest", "live"]) {
			await fill("Show", order);
			if (order === "live") await see("Waiting for new records");
			await step("large");
			await see("old old");
			if (order === "live") await press("Stop");
			await step("recreate");
			await see("Note: the topic was deleted and recreated");
			await gone("old old");
			if (order === "live") await press("Resume");
			await see("second");
			await listed(1);
		}`)
}

func TestTailPausesAndKeepsTheFocusInABrowser(t *testing.T) {
	t.Setenv("TZ", "Asia/Kolkata")
	s := startFreshnessSite(t)
	answered := make(chan struct{}, 100)
	s.intercept.Store(new(interceptor(func(w http.ResponseWriter, r *http.Request, broker http.Handler) {
		broker.ServeHTTP(w, r)
		if r.URL.Query().Has("wait_ms") && r.Context().Err() == nil {
			answered <- struct{}{}
		}
	})))
	s.steps["deliver"] = func() {
		for len(answered) > 0 {
			<-answered
		}
		s.steps["produce"]()
		select {
		case <-answered:
		case <-time.After(time.Minute):
			assert.Fail(t, "the tail's request got no response")
		}
	}
	runInBrowser(t, s, "#/topics/t/records?order=live", `
		await see("Waiting for new records");
		await step("deliver");
		await see("1970-01-01 05:30:00.001 UTC+5:30");
		getSelection().selectAllChildren(document.querySelector("td.value"));
		await see("Updates are paused");
		await step("deliver");
		await fetch("/api/health");
		check(document.querySelectorAll("tr.record").length === 1, "no new row");
		getSelection().removeAllRanges();
		await listed(2);

		controls().find(b => b.textContent === "Stop").focus();
		for (const next of ["Resume", "Stop"]) {
			document.activeElement.click();
			check(document.activeElement.textContent === next, "the focus on " + next);
		}

		await fill("Show", "time");
		const label = [...document.querySelectorAll("label")].find(l => l.textContent === "Time");
		check(/Asia.(Kolkata|Calcutta)/.test(label.dataset.zone), "the zone in the label");`)
}

func TestAgreeingSettingsAndALongNameInABrowser(t *testing.T) {
	s := startSteadySite(t)
	name := strings.Repeat("long", 30)
	runInBrowser(t, s, "#/topics", `
		await press("Create a topic…");
		await fill("Name", "`+name+`");
		await fill("Retention", "604800000");
		await fill("Cleanup policy", "compact,delete");
		await fill("Other settings", "retention.ms=7d\nretention.ms=6 days 24h\ncleanup.policy=delete,compact");
		await press("Create");
		await press("Delete…");
		const box = document.querySelector("dialog");
		box.style.width = "366px";
		for (const e of [box, ...box.querySelectorAll("button, label")]) {
			check(e.scrollWidth <= e.clientWidth, "room in the " + e.tagName);
		}`)
	assert.Equal(t, "604800000", get[detail](s, "/api/v1/topics/"+name+"/details").Settings["retention.ms"])
}
