//go:build exhaustive

package web_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/server"
	"logbook/engine/wire"
)

func TestHiddenFieldAndBackInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "old", 20)
	s.fill("t", 0, "new", 2)
	runInBrowser(t, s, "#/topics/t/records", `
		await fill("Show", "offset");
		await fill("Offset", "-10");
		await press("Search");
		await listed(10);

		await fill("Offset", "1.5");
		await fill("Text contains", "new");
		await fill("Show", "newest");
		await listed(2);
		check((await download("JSON Lines")).trim().split("\n").length === 2, "a download of the matches");

		history.back();
		await listed(10);
		history.back();
		await listed(22);`)
}

func TestTimeInTheURLInABrowser(t *testing.T) {
	t.Setenv("TZ", "Europe/Berlin")
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	runInBrowser(t, s, "#/topics", `
		for (const [from, shown] of [["90d", "90d"], ["2023-10-29T01:30:00.250Z", "2023-10-29T02:30"]]) {
			location.hash = "#/topics/t/records?order=time&from=" + from;
			await until(shown, () => [...document.querySelectorAll("input")].some(i => i.value.startsWith(shown)));
			await fill("Key is", "k");
			await press("Search");
			await see("No matches");
			check(new URLSearchParams(location.hash.split("?")[1]).get("from") === from, from + " in " + location.hash);
		}`)
}

func TestFewerPartitionsInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 3)
	s.steps = map[string]func(){"recreate": func() { s.recreateTopic("t", 1) }}
	runInBrowser(t, s, "#/topics/t/records?partition=2", `
		await see("No records.");
		await step("recreate");
		const menu = document.querySelector("[name=partition]");
		await until("a shorter menu", () => menu.textContent === "All partitionsPartition 0Partition 2 (does not exist)");`)
}

func TestDetailRecoversInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, func(s *server.Settings) { s.WebReadOnly = true })
	s.createTopic("t", 1)
	s.produce("t", 0, wire.Record{Value: make([]byte, 10_000)}) // the list has only its start
	s.steps = map[string]func(){
		"heal": func() { s.intercept.Store(nil) },
		"fail": func() {
			s.intercept.Store(new(interceptor(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
				http.Error(w, `{"detail":"the outage"}`, http.StatusServiceUnavailable)
			})))
		},
	}
	runInBrowser(t, s, "#/topics/t/records", `
		await listed(1);
		await step("fail");
		const opener = document.querySelector(".opener");
		opener.click();
		await see("Try again");
		await step("heal");
		opener.click();
		opener.click();
		await see("Save the value");
		check(!document.body.innerText.includes("Produce it again"), "no change in a read-only UI");`)
}

func TestSelectionPausesInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	require.NoError(t, s.client.ResetOffsets(t.Context(), "g", wire.CommitOffset{Topic: "t"}))
	s.steps = map[string]func(){"fill": func() { s.fill("t", 0, "value", 5) }}
	runInBrowser(t, s, "#/groups/g", `
		await see("no lag");
		getSelection().selectAllChildren(document.querySelector("h1"));
		await see("Updates are paused");
		await step("fill");
		getSelection().removeAllRanges();
		await see("lag 5");
		await gone("Updates are paused");`)
}
