//go:build exhaustive

package web_test

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"logbook/engine/wire"
)

func TestSearchFromATimeInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	var records []wire.Record
	for _, hour := range rand.New(rand.NewPCG(1, 1)).Perm(3000) {
		records = append(records, recordAt(int64(hour)*time.Hour.Milliseconds(), "k", fmt.Sprint("hour ", hour)))
	}
	s.produce("t", 0, append(records, recordAt(-1, "k", "untimed"))...)

	runInBrowser(t, s, "#/topics/t/records", `
		await see("no timestamp");
		await fill("Show", "time");
		const from = new Date((3000 - 264) * 3600000);
		await fill("Time", new Date(from - from.getTimezoneOffset() * 60000).toISOString().slice(0, 19));
		await press("Search");
		await see("50 records.");
		check((await download("CSV")).split("\n").length === 1 + 264 + 1, "a header and 264 lines");
		for (let i = 0; i < 5; i++) await press("Show more");
		await see("264 records; end of results.");`)
}

func TestTailFollowsTheTopicInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 3)
	grow := func(partitions int) {
		s.growTopic("t", partitions)
		for p := range partitions {
			s.fill("t", p, "grown", 10)
		}
	}
	s.steps = map[string]func(){
		"grow":       func() { grow(6) },
		"grow-again": func() { grow(8) },
		"recreate":   func() { s.recreateTopic("t", 1); s.fill("t", 0, "second", 30) },
		"delete":     func() { require.NoError(t, s.client.DeleteTopic(t.Context(), "t")) },
		"create":     func() { s.createTopic("t", 1); s.fill("t", 0, "third", 40) },
	}
	runInBrowser(t, s, "#/topics/t/records", `
		await fill("Show", "live");
		await see("Waiting for new records");
		await step("grow");
		await listed(60);
		await press("Stop");
		await step("grow-again");
		await press("Resume");
		await listed(140);
		await until("the new partitions in the menu", () => document.querySelector("[name=partition]").length === 9);

		await press("Stop");
		await step("recreate");
		await press("Resume");
		await listed(30);
		await see("Note: the topic was deleted and recreated");

		await step("delete");
		await see("To the overview");
		await step("create");
		await see("40 records since");
		await listed(40);
		check((await download("JSON Lines")).match(/third/g).length === 40, "40 lines");
		await see("Note: the topic was deleted and recreated");`)
}

func TestProducingKeepsTheViewInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "hay", 3)
	runInBrowser(t, s, "#/topics/t/records", `
		const produce = async value => {
			await press("Produce a record…");
			await fill("Value", value);
			await press("Produce");
			await until("the dialog to close", () => !document.querySelector("dialog"));
		};
		await fill("Text contains", "needle");
		await press("Search");
		await see("No matches in 3 records.");
		await produce("needle 1");
		await see("1 record found, 4 scanned.");
		await fill("Show", "oldest");
		await see("1 record found, 4 scanned.");
		await produce("needle 2");
		await see("2 records found, 5 scanned.");

		await fill("Show", "live");
		await see("Waiting for new records");
		await produce("needle 3");
		await listed(1);
		document.querySelector(".opener").click();
		await press("Produce it again…");
		await press("Produce");
		await until("the dialog to close", () => !document.querySelector("dialog"));
		await listed(2);

		await press("Stop");
		await produce("hay");
		await produce("needle 4");
		await see("Stopped after 2 records.");
		await press("Resume");
		await see("3 records since");
		await listed(3);
		check(location.hash.endsWith("?order=live&text=needle"), "the search in the URL");`)
}

func TestLongTailInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "earlier", 5)
	s.steps = map[string]func(){"produce": func() { s.fill("t", 0, "tailed", 1500) }}
	runInBrowser(t, s, "#/topics/t/records?order=live", `
		await press("Stop");
		await step("produce");
		await press("Resume");
		await see("Only the newest 1,000 records are listed, which leaves out 500.");
		const lines = (await download("JSON Lines")).trim().split("\n").map(JSON.parse);
		check(lines.length === 1500 && lines.every((r, i) => r.value === "tailed " + i), "the whole tail");
		await step("produce");
		await see("leaves out 2,000");
		await press("List them from the start of the tail");
		await see("50 records.");
		check(document.querySelector("td.value").textContent === "tailed 0", "the tail's first record");
		await see("This list starts where a tail began");
		await press("List them all");
		await see("earlier 0");
		await gone("where a tail began");`)
}

func TestDownloadsInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "@match", 3000)
	s.fill("t", 0, "other", 10)

	// A proxy that buffers can turn a broken response into one that ends normally.
	cutOff := func(abort bool) func() {
		return func() {
			s.intercept.Store(new(interceptor(func(w http.ResponseWriter, r *http.Request, broker http.Handler) {
				if !strings.HasSuffix(r.URL.Path, "/download") {
					broker.ServeHTTP(w, r)
					return
				}

				whole := httptest.NewRecorder()
				broker.ServeHTTP(whole, r)
				_, _ = io.WriteString(w, strings.Join(strings.SplitAfter(whole.Body.String(), "\n")[:2000], ""))
				if abort {
					panic(http.ErrAbortHandler)
				}
			})))
		}
	}
	s.steps = map[string]func(){"abort": cutOff(true), "truncate": cutOff(false)}
	runInBrowser(t, s, "#/topics/t/records?text=match", `
		await listed(50);
		const csv = await download("CSV");
		check(csv.match(/,'@match /g).length === 3000 && csv.endsWith("'@match 0,,\n"), "3,000 rows of text");
		await see("Saved 3,000 records.");

		saved = null;
		await step("abort");
		await press("Download JSON Lines");
		await see("Nothing was saved: Cannot reach the broker.");
		await step("truncate");
		await press("Download JSON Lines");
		await see("Nothing was saved: The download broke off.");
		check(!saved, "no file");`)
}

func TestLayoutAndSkipLinkInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.fill("t", 0, "value", 3)
	runInBrowser(t, s, "#/topics/t/records?order=time&from=2001-12-28T22:58:58Z", `
		await listed(3);
		await press("Skip to the content");
		check(location.hash.startsWith("#/topics/t") && document.activeElement.id === "main", "the focus in the same view");

		check(innerWidth > 760, "the wide layout");
		const when = document.querySelector("[type=datetime-local]"), natural = document.body.appendChild(when.cloneNode());
		check(when.offsetWidth >= natural.offsetWidth, "room for the whole time");
		natural.remove();

		for (const size of ["14px", "24px"]) {
			document.body.style.fontSize = size;
			const [time, partition] = document.querySelectorAll("tr.record td");
			check(time.firstChild.getBoundingClientRect().right <= partition.getBoundingClientRect().left, "no overlap at " + size);
		}`)
}
