package playground

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestFirefox takes the tour, and opens a link that native code has made.
func TestFirefox(t *testing.T) {
	page, program := os.Getenv("LOGBOOK_PLAYGROUND"), os.Getenv("FIREFOX")
	if page == "" || program == "" {
		t.Skip("needs Firefox; run make test-firefox")
	}
	browser := startFirefox(t, program)
	file := url.URL{Scheme: "file", Path: page}

	shown := browser.show(t, file.String(), takeTour)
	require.Empty(t, shown.Notice)
	require.Contains(t, shown.Verdict, "survived")
	require.Equal(t, []string{"a", "b"}, shown.Log)

	s := start(t, "sandbox", false)
	require.NoError(t, s.Play("produce:0:all wait:200 isolate:1 produce:1:1 wait:50 kill:1 wait:2000"))
	shown = browser.show(t, file.String()+"#"+s.Link(), "await commands;"+readPage)
	require.Empty(t, shown.Notice, "a replay that differs gets a notice")
	require.Contains(t, shown.Verdict, "Record b was acknowledged with acks=1 and is lost")
	require.Equal(t, []string{"a"}, shown.Log)
}

// firefox is a connection to Marionette, Firefox's own WebDriver protocol. Debian does not package
// geckodriver, which would translate it to HTTP.
type firefox struct {
	conn net.Conn
	in   *bufio.Reader
}

// startFirefox opens a browser until the test ends.
func startFirefox(t *testing.T, program string) *firefox {
	t.Helper()
	// Avoid t.TempDir, because child processes can still write to the profile after Firefox exits.
	profile, err := os.MkdirTemp("", "logbook-firefox-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(profile) })
	const preferences = `user_pref("marionette.port", 0); user_pref("network.dns.disabled", true);`
	require.NoError(t, os.WriteFile(filepath.Join(profile, "user.js"), []byte(preferences), 0o600))

	cmd := exec.CommandContext(t.Context(), program, "--headless", "--marionette", "--no-remote", "--profile", profile)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })

	var port []byte
	require.Eventually(t, func() bool {
		port, _ = os.ReadFile(filepath.Join(profile, "MarionetteActivePort"))
		return len(port) > 0
	}, time.Minute, 50*time.Millisecond, "%s does not start Marionette", program)
	conn, err := net.Dial("tcp", "127.0.0.1:"+strings.TrimSpace(string(port)))
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(5*time.Minute)))

	f := &firefox{conn: conn, in: bufio.NewReader(conn)}
	f.receive(t) // the greeting
	f.call(t, "WebDriver:NewSession", map[string]any{"timeouts": map[string]int{"script": 90_000}})
	return f
}

// show loads a page afresh, and runs the body of an async function in it.
func (f *firefox) show(t *testing.T, address, script string) shownPage {
	t.Helper()
	f.call(t, "WebDriver:Navigate", map[string]any{"url": "about:blank"})
	f.call(t, "WebDriver:Navigate", map[string]any{"url": address})

	// Only eval sees the page's top-level let and const.
	result := f.call(t, "WebDriver:ExecuteScript", map[string]any{
		"script": "return window.eval(arguments[0]);",
		"args":   []string{"(async () => {" + script + "})()"},
	})
	var shown struct{ Value shownPage }
	require.NoError(t, json.Unmarshal(result, &shown))
	return shown.Value
}

func (f *firefox) call(t *testing.T, command string, parameters any) json.RawMessage {
	t.Helper()
	request, err := json.Marshal([]any{0, 1, command, parameters})
	require.NoError(t, err)
	_, err = fmt.Fprintf(f.conn, "%d:%s", len(request), request)
	require.NoError(t, err)

	var response [4]json.RawMessage // the type, the ID, the error and the result
	require.NoError(t, json.Unmarshal(f.receive(t), &response))
	require.Equal(t, "null", string(response[2]), command)
	return response[3]
}

func (f *firefox) receive(t *testing.T) []byte {
	t.Helper()
	var size int
	_, err := fmt.Fscanf(f.in, "%d:", &size)
	require.NoError(t, err)

	message := make([]byte, size)
	_, err = io.ReadFull(f.in, message)
	require.NoError(t, err)
	return message
}
