package playground

import (
	"bytes"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// takeTour runs in the page. It presses the main button until there is a verdict or a notice.
const takeTour = `
	await commands;
	for (let step = 0; step < 20; step++) {
		if (byId("notice").textContent || document.querySelector("#verdict .solved")) break;
		byId("next").click();
		await commands;
	}` + readPage

// readPage ends a script, which then returns a shownPage.
const readPage = `
	const log = document.querySelectorAll('[aria-label="Broker 2"] .record:not(.removed) b');
	return {
		notice: byId("notice").textContent,
		verdict: byId("verdict").textContent,
		log: [...log].map((record) => record.textContent),
	};`

type shownPage struct {
	Notice, Verdict string
	Log             []string // of broker 2
}

// TestWebKit takes the tour in Safari's engine. It opens the page as a file, because WebKit lets
// the worker of a file do less than that of a served page.
func TestWebKit(t *testing.T) {
	page := os.Getenv("LOGBOOK_PLAYGROUND")
	if page == "" {
		t.Skip("needs WebKitGTK; run make test-webkit")
	}
	session := startWebKit(t)

	file := url.URL{Scheme: "file", Path: page}
	callWebDriver(t, http.MethodPost, session+"/url", map[string]any{"url": file.String()}, nil)

	var shown shownPage
	script := map[string]any{"script": takeTour, "args": []any{}}
	callWebDriver(t, http.MethodPost, session+"/execute/sync", script, &shown)

	require.Empty(t, shown.Notice)
	require.Contains(t, shown.Verdict, "survived")
	require.Equal(t, []string{"a", "b"}, shown.Log)
}

// startWebKit opens a browser until the test ends, and returns the URL of its WebDriver session.
func startWebKit(t *testing.T) string {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := free.Addr().(*net.TCPAddr)
	require.NoError(t, free.Close())

	driver := exec.Command("WebKitWebDriver", "--host=127.0.0.1", "--port="+strconv.Itoa(address.Port))
	driver.Env = append(os.Environ(), "WEBKIT_DISABLE_COMPOSITING_MODE=1") // Xvfb has no GPU
	require.NoError(t, driver.Start(), "install webkit2gtk-driver, or run .ci/run webkit")
	t.Cleanup(func() {
		_ = driver.Process.Kill()
		_ = driver.Wait()
	})
	require.Eventually(t, func() bool {
		conn, err := net.Dial("tcp", address.String())
		if err != nil {
			return false
		}
		_ = conn.Close()
		return true
	}, time.Minute, 50*time.Millisecond, "WebKitWebDriver does not listen on %s", address)

	var created struct{ SessionID string }
	sessions := "http://" + address.String() + "/session"
	capabilities := json.RawMessage(`{"capabilities":{"alwaysMatch":{"timeouts":{"script":90000}}}}`)
	callWebDriver(t, http.MethodPost, sessions, capabilities, &created)
	session := sessions + "/" + created.SessionID
	t.Cleanup(func() { callWebDriver(t, http.MethodDelete, session, nil, nil) })
	return session
}

// callWebDriver sends a command, and decodes the response's value into result unless that is nil.
func callWebDriver(t *testing.T, method, endpoint string, parameters, result any) {
	t.Helper()
	body, err := json.Marshal(parameters)
	require.NoError(t, err)
	request, err := http.NewRequest(method, endpoint, bytes.NewReader(body))
	require.NoError(t, err)

	client := http.Client{Timeout: 2 * time.Minute}
	response, err := client.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	require.NoError(t, err)

	require.Equal(t, http.StatusOK, response.StatusCode, "%s %s: %s", method, endpoint, reply)
	require.NoError(t, json.Unmarshal(reply, &struct{ Value any }{result}))
}
