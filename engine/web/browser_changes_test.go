//go:build exhaustive

package web_test

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/wire"
)

func TestResetOfOnePartitionInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	commit := func(topic string, partition int, offset int64) {
		require.NoError(t, s.client.ResetOffsets(t.Context(), "g", wire.CommitOffset{Topic: topic, Partition: partition, Offset: offset}))
	}
	committed := func(want ...int64) func() {
		return func() {
			all, err := s.client.Committed(t.Context(), "g")
			require.NoError(t, err)
			got := make([]int64, len(all))
			for _, c := range all {
				got[c.Partition] = c.Offset
			}
			require.Equal(t, want, got)
		}
	}
	s.createTopic("t", 2)
	s.createTopic("u", 2)
	for p := range 2 {
		s.fill("t", p, "value", 5)
		commit("t", p, 3)
	}

	s.steps = map[string]func(){
		"unchanged": committed(3, 3), "commit": func() { commit("t", 1, 4) },
		"changed": committed(3, 0), "add-topic": func() { commit("u", 1, 0) },
	}
	runInBrowser(t, s, "#/groups/g", `
		await press("Reset offsets…");
		await fill("Partition", "1");
		for (let i = 0; i < 2; i++) {
			document.querySelector("dialog form").requestSubmit(); // as Enter does
			await see("Reset 1 partition");
		}
		await step("unchanged");

		await step("commit");
		await press("Reset 1 partition");
		await see("preview again");
		await press("Preview");
		await press("Reset 1 partition");
		await see("lag 7");
		await step("changed");

		await step("add-topic");
		await see("u/1");
		await press("Reset offsets…");
		await fill("Partition", "1");
		await press("Preview");
		await see("Enter the topic whose partition 1 you want to reset.");`)
}

func TestStalePreviewOfAnotherPartitionInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	commit := func(topic string, partition int, offset int64) func() {
		return func() {
			at := wire.CommitOffset{Topic: topic, Partition: partition, Offset: offset}
			require.NoError(t, s.client.ResetOffsets(t.Context(), "g", at))
		}
	}
	for _, name := range []string{"t", "u"} {
		s.createTopic(name, 2)
		s.fill(name, 0, "value", 10)
		s.fill(name, 1, "value", 10)
	}
	commit("t", 0, 10)()
	commit("t", 1, 0)()

	s.steps = map[string]func(){"partition": commit("t", 1, 5), "topic": commit("u", 0, 5)}
	runInBrowser(t, s, "#/groups/g", `
		await press("Reset offsets…");
		await fill("Reset to", "offset");
		await fill("Offset", "1.5");
		await fill("Reset to", "earliest");
		for (const [change, button] of [["partition", "Reset 1 partition"], ["topic", "Reset 2 partitions"]]) {
			await press("Preview");
			await see(button);
			await step(change);
			await press(button);
			await see("nothing was changed");
		}

		await fill("Reset to", "offset");
		await fill("Offset", "-1");
		await press("Preview");
		await press("Reset 4 partitions");
		await see("lag 4");`)
}

func TestConflictingSettingsInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	runInBrowser(t, s, "#/topics", `
		await press("Create a topic…");
		await fill("Name", "t");
		document.querySelector("dialog").style.maxHeight = "400px";
		await fill("Retention", "3600000");
		await fill("Cleanup policy", "compact");
		for (const [settings, error] of [
			["retention.ms=90d", "the menu Retention sets it too"],
			["cleanup.policy=delete", "the menu Cleanup policy sets it too"],
			["segment.ms=1d\nsegment.ms=2d", "another line sets it too"],
			["segment.ms=1y", "the unit must be ms, s, m, h, d or w"],
		]) {
			await fill("Other settings", settings);
			await press("Create");
			await see(error);
			const message = document.querySelector("dialog .error"), {x, y} = message.getBoundingClientRect();
			check(document.elementFromPoint(x + 5, y + 5) === message, "a message that nothing covers");
		}

		await fill("Retention", "");
		await fill("Other settings", "retention.ms=90d");
		await press("Create");
		await see("No records.");`)
	assert.Equal(t, "7776000000", get[detail](s, "/api/v1/topics/t/details").Settings["retention.ms"])
}

func TestDeleteDialogCountsInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.steps = map[string]func(){"fill": func() { s.fill("t", 0, "value", 500) }}
	runInBrowser(t, s, "#/topics/t", `
		await press("Delete…");
		await see("This deletes 0 records in 1 partition");
		await step("fill");
		await see("This deletes 500 records");`)
}

func TestSettingsInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.produce("t", 0, recordAt(time.Now().Add(-time.Hour).UnixMilli(), "k", "v"))
	retention := func(want string) func() {
		return func() {
			require.Equal(t, want, get[detail](s, "/api/v1/topics/t/details").Settings["retention.ms"])
		}
	}
	s.steps = map[string]func(){
		"alter": func() {
			change := wire.AlterTopic{Name: "t", Settings: map[string]*string{"retention.ms": new("259200000")}}
			require.NoError(t, s.client.AlterTopic(t.Context(), change))
		},
		"is-3d": retention("259200000"), "is-7d": retention("604800000"), "is-7ms": retention("7"),
	}
	runInBrowser(t, s, "#/topics/t/settings", `
		const open = async () => (await until("the setting", () => document.querySelector("[aria-label='Change retention.ms']"))).click();
		await see("These values are in effect.");
		document.getElementById("all-settings").click();
		await step("alter");
		await see("3 days");
		await see("local.retention.ms");

		await open();
		await see("as in 90m, 12h or 7d");
		await fill("Value for t", "7");
		await see("= 7 milliseconds");
		for (let i = 0; i < 2; i++) {
			await press("Change");
			await see("This change may delete records now: up to 1 of the topic's 1,");
		}
		await step("is-3d");
		await fill("Value for t", "7d");
		await see("= 7 days");
		await gone("Change and delete records");
		await press("Change");
		await see("Set retention.ms to 7 days.");
		await step("is-7d");

		await open();
		await fill("Value for t", "7");
		await press("Change");
		await press("Change and delete records");
		await see("Set retention.ms to 7 milliseconds.");
		await step("is-7ms");`)
}

func TestLostReplyToProduceInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.intercept.Store(new(interceptor(func(w http.ResponseWriter, r *http.Request, broker http.Handler) {
		if r.Method != http.MethodPost {
			broker.ServeHTTP(w, r)
			return
		}
		broker.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	})))

	s.steps = map[string]func(){"heal": func() { s.intercept.Store(nil) }}
	runInBrowser(t, s, "#/topics/t/records", `
		await press("Produce a record…");
		await fill("Value", "once");
		await press("Produce");
		await see("Cannot reach the broker. The record may have been stored.");
		await step("heal");
		await press("Produce");
		await see("Stored in partition 0 at offset 0.");`)
	assert.Equal(t, []string{"once"}, s.readPages("topic", "t"))
}

func TestInternalTopicInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	require.NoError(t, s.client.ResetOffsets(t.Context(), "g", wire.CommitOffset{Topic: "t"}))
	runInBrowser(t, s, "#/topics/__groups", `
		for (const [tab, text] of [["Partitions", "high watermark"], ["Settings", "in effect"], ["Records", "This is an internal topic"]]) {
			await press(tab);
			await see(text);
			check(!document.querySelector("main button"), "no button under " + tab);
		}`)
}
