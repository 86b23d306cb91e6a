package web_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/kafkatest"
	"logbook/engine/server"
	"logbook/engine/web"
	"logbook/engine/wire"
)

// scriptHarness wraps a test script with helpers that click and type. It runs inside the web UI, under its content
// security policy.
const scriptHarness = `
const until = async (what, f) => {
  for (let i = 0; i < 1600; i++) {
    const x = f();
    if (x) return x;
    await new Promise(done => setTimeout(done, 25));
  }
  throw new Error("timed out waiting for " + what + "; page text: " + document.body.innerText);
};
const see = text => until(text, () => document.body.innerText.includes(text));
const controls = () => [...document.querySelectorAll("button, a")].filter(b => !b.disabled && !b.closest("dialog:not([open])"));
const press = async text => (await until("button " + text, () => controls().find(b => b.textContent.trim() === text))).click();
const fill = async (label, value) => {
  const l = await until("field " + label, () => [...document.querySelectorAll("label")].filter(l => l.textContent.trim() === label).pop());
  const input = document.getElementById(l.htmlFor);
  input.value = value;
  input.dispatchEvent(new Event("input", {bubbles: true}));
  input.dispatchEvent(new Event("change", {bubbles: true}));
};
const step = name => fetch("/step/" + name, {method: "POST"});
const gone = text => until("the end of " + text, () => !document.body.innerText.includes(text));
const listed = n => until(n + " rows", () => document.querySelectorAll("tr.record").length === n);
const check = (ok, what) => { if (!ok) throw new Error("expected " + what + "; page text: " + document.body.innerText); };
let saved;
URL.createObjectURL = blob => { saved = blob; return "#"; };
const click = HTMLAnchorElement.prototype.click;
HTMLAnchorElement.prototype.click = function () { if (!this.download) click.call(this); };
const download = async format => {
  saved = null;
  await press("Download " + format);
  return (await until("a file", () => saved)).text();
};
let failure = "";
try {
  await (async () => { SCRIPT })();
} catch (err) { failure = err.message; }
fetch("/result", {method: "POST", body: JSON.stringify({failure, page: document.documentElement.outerHTML})});
`

// findBrowser returns the program that FIREFOX or CHROMIUM names, or else an installed browser. Chrome comes
// first, because Ubuntu denies a sandbox to the Chromium on GitHub's runners.
func findBrowser(t *testing.T) string {
	if chosen := cmp.Or(os.Getenv("FIREFOX"), os.Getenv("CHROMIUM")); chosen != "" {
		return chosen
	}
	for _, name := range []string{"google-chrome", "chromium", "chromium-browser", "chrome"} {
		if found, err := exec.LookPath(name); err == nil {
			return found
		}
	}
	t.Skip("Chromium or Chrome is not installed")
	return ""
}

// browserOptions returns the arguments for a headless browser that reaches no other machine.
func browserOptions(t *testing.T, profile string) []string {
	if os.Getenv("FIREFOX") != "" {
		const preferences = `user_pref("network.dns.disabled", true);`
		require.NoError(t, os.WriteFile(filepath.Join(profile, "user.js"), []byte(preferences), 0o600))
		return []string{"--headless", "--no-remote", "--profile", profile}
	}

	args := []string{
		"--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
		"--window-size=1280,900", "--user-data-dir=" + profile,
	}
	if os.Geteuid() == 0 {
		// Chromium refuses to run as root with its sandbox enabled.
		args = append(args, "--no-sandbox")
	}
	return args
}

// runInBrowser opens a path in a browser, runs the script there, and returns the resulting HTML.
func runInBrowser(t *testing.T, s *site, path, script string) string {
	browser := findBrowser(t)
	target, err := url.Parse(s.base)
	require.NoError(t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	proxy.ModifyResponse = func(r *http.Response) error { // inject the test script
		if r.Request.URL.Path == "/app.js" {
			r.Body = struct {
				io.Reader
				io.Closer
			}{io.MultiReader(r.Body, strings.NewReader(`import("/steps.js");`)), r.Body}
			r.ContentLength = -1
			r.Header.Del("Content-Length")
		}
		return nil
	}
	mux := http.NewServeMux()
	mux.Handle("/", proxy)
	mux.HandleFunc("/api/", func(w http.ResponseWriter, r *http.Request) {
		if intercept := s.intercept.Load(); intercept != nil {
			(*intercept)(w, r, proxy)
		} else {
			proxy.ServeHTTP(w, r)
		}
	})
	steps, stepped := make(chan string, 1), make(chan struct{}, 1)
	mux.HandleFunc("/step/{name}", func(_ http.ResponseWriter, r *http.Request) {
		steps <- r.PathValue("name")
		select {
		case <-stepped:
		case <-r.Context().Done():
		}
	})
	mux.HandleFunc("/steps.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = io.WriteString(w, strings.Replace(scriptHarness, "SCRIPT", script, 1))
	})
	type outcome struct{ Failure, Page string }
	ended := make(chan outcome, 1)
	mux.HandleFunc("/result", func(_ http.ResponseWriter, r *http.Request) {
		var o outcome
		if err := json.NewDecoder(r.Body).Decode(&o); err != nil {
			o.Failure = err.Error()
		}
		ended <- o
	})
	srv := httptest.NewServer(mux)
	defer srv.Close()
	// Avoid t.TempDir: Chromium's child processes can still write to the profile after it exits, which would make the
	// cleanup fail the test.
	profile, err := os.MkdirTemp("", "logbook-browser-")
	require.NoError(t, err)
	defer os.RemoveAll(profile)
	args := append(browserOptions(t, profile), srv.URL+"/"+path)
	ctx, stop := context.WithTimeout(t.Context(), 3*time.Minute)
	defer stop()
	var output bytes.Buffer
	cmd := exec.CommandContext(ctx, browser, args...)
	cmd.Stderr, cmd.WaitDelay = &output, time.Second
	require.NoError(t, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	for {
		select {
		case name := <-steps:
			require.Contains(t, s.steps, name)
			s.steps[name]()
			stepped <- struct{}{}
		case o := <-ended:
			stop()
			<-exited
			require.Empty(t, o.Failure)
			return o.Page
		case err := <-exited:
			require.NoError(t, ctx.Err(), "the script timed out\n%s", &output)
			t.Fatalf("%s exited before the script ended (%v); set CHROMIUM to another browser\n%s", browser, err, &output)
		}
	}
}

// The overview shows the broker's state and renders markup in names as text.
func TestOverviewInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 2)
	s.produce("flights", 1, wire.Record{Value: []byte("x")})
	const markup = `<img src=x onerror="document.title='broken'">`
	for _, name := range []string{"dashboards", markup} {
		require.NoError(t, s.client.ResetOffsets(t.Context(), name, wire.CommitOffset{Topic: "flights", Partition: 1}))
	}
	dom := runInBrowser(t, s, "", `await see("flights/1"); await see("<img src=x")`)
	for _, want := range []string{"flights/1", "broker 1", "dashboards", "lag 1", "leads"} {
		assert.Contains(t, dom, want)
	}
	assert.NotContains(t, dom, "<img src=x")
	assert.NotContains(t, dom, "<title>broken")
}

// Creates, produces to, searches, reconfigures and deletes a topic.
func TestATopicInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	runInBrowser(t, s, "#/topics", `
		await press("Create a topic…");
		await fill("Name", "a.b_c--D");
		await press("Create");
		await see("No records.");
		await press("Produce a record…");
		await fill("Key", "<i>k</i>");
		await fill("Value", '{"n":12345678901234567890,"html":"<script>1</script>"}');
		await see("Valid JSON.");
		await press("Produce");
		await see("1 record; end of results.");
		document.querySelector(".opener").click();
		await until("indented JSON with all digits", () =>
		  document.querySelector(".detail pre")?.textContent === '{\n  "n": 12345678901234567890,\n  "html": "<script>1</script>"\n}');
		await fill("Text contains", "nothing like it");
		await press("Search");
		await see("No matches in 1 record.");
		await press("Settings");
		await until("a setting", () => document.querySelector("[aria-label='Change retention.ms']")).then(b => b.click());
		await fill("Value for a.b_c--D", "soon");
		await press("Change");
		await see('"soon": must be');
		await fill("Value for a.b_c--D", "3600000");
		await press("Change");
		await until("the new value", () => [...document.querySelectorAll("td b")].some(b => b.textContent === "3600000"));
		await press("Delete…");
		const go = await until("the last button", () => [...document.querySelectorAll("dialog button")].find(b => b.textContent === "Delete a.b_c--D"));
		if (!go.disabled) throw new Error("Delete is enabled before the name was typed");
		await fill("Type a.b_c--D to confirm", "a.b_c--D");
		go.click();
		await see("There are no topics yet.");
	`)
}

// In the web UI, a user previews a consumer group's offset reset and then applies it.
func TestAResetInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 1)
	s.produce("flights", 0, recordAt(1, "k", "one"), recordAt(2, "k", "two"))
	require.NoError(t, s.client.ResetOffsets(t.Context(), "late/../<b>", wire.CommitOffset{Topic: "flights", Offset: 1}))
	runInBrowser(t, s, "#/groups", `
		await press("late/../<b>");
		await see("lag 1");
		await press("Reset offsets…");
		await press("Preview");
		await see("not applied yet");
		await press("Reset 1 partition");
		await see("lag 2");
	`)
	offsets, err := s.client.Committed(t.Context(), "late/../<b>")
	require.NoError(t, err)
	assert.Zero(t, offsets[0].Offset)
}

// The live view shows new records, including those produced while it was paused.
func TestALiveTailInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("flights", 3)
	n := 0
	s.steps = map[string]func(){"produce": func() {
		s.produce("flights", n, recordAt(1, "k", fmt.Sprint("record ", n)))
		n++
	}}
	runInBrowser(t, s, "#/topics/flights/records?order=live", `
		await see("Waiting for new records");
		await step("produce");
		await see("record 0");
		await press("Stop");
		await see("Stopped after 1 record");
		await step("produce");
		await press("Resume");
		await see("record 1");
		await listed(2);
	`)
}

func TestLostQuorumInABrowser(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it waits for an election timeout")
	c := kafkatest.Start(t, kafkatest.Options{Brokers: 3})
	srv := httptest.NewServer(web.Handler(c.Server(1), server.DefaultSettings(), slog.New(slog.DiscardHandler)))
	t.Cleanup(srv.Close)
	c.Crash(2)
	c.Crash(3)
	dom := runInBrowser(t, &site{t: t, base: srv.URL}, "#/brokers", `await see("No active controller")`)
	assert.LessOrEqual(t, strings.Count(dom, ">up<"), 1, "only broker 1 is running")
}

func TestOutageBannerListsInternalPartitionsLastInABrowser(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it starts a browser")
	runInBrowser(t, startSite(t, 1, nil, nil), "#/brokers", `
		const {problems} = await import("/brokers.js");
		const internal = Array.from({length: 8}, (_, partition) => ({topic: "__groups", partition}));
		const cluster = await (await fetch("/api/v1/cluster")).json();
		const text = problems({...cluster, under_replicated: [...internal, {topic: "orders", partition: 0}]}).textContent;
		if (!text.includes("under-replicated: orders/0, __groups/0")) throw new Error(text);`)
}
