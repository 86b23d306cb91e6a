// Package testcontrol runs the commands that control the brokers of "logbook test-server". They
// arrive as lines of text or as HTTP requests.
package testcontrol

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"

	"logbook/engine/kafkatest"
	"logbook/internal/faketb"
)

// Server executes the control commands of "logbook test-server", such as "crash 1", on an in-memory cluster. The
// commands use the test helpers of package kafkatest, so they report errors through t.Fatalf.
type Server struct {
	t       *faketb.TB
	c       *kafkatest.Cluster
	brokers int
	mu      sync.Mutex // serializes the commands that modify the cluster
}

// New returns a server for c, a cluster of that many brokers that was started with t.
func New(t *faketb.TB, c *kafkatest.Cluster, brokers int) *Server {
	return &Server{t: t, c: c, brokers: brokers}
}

// Response is the response to a control command.
type Response struct {
	OK     bool   `json:"ok"`
	Error  string `json:"error,omitempty"`
	Result any    `json:"result,omitempty"`
}

func (s *Server) respond(words []string) Response {
	if len(words) == 0 {
		words = []string{""}
	}
	var result any
	if err := faketb.Catch(func() { result = s.execute(words[0], words[1:]) }); err != nil {
		return Response{Error: err.Error()}
	}
	return Response{OK: true, Result: result}
}

// ServeLines responds to every line, even a blank one, until the input ends. It refuses a line of
// more than maxLine bytes.
func (s *Server) ServeLines(in io.Reader, answers *json.Encoder, maxLine int) {
	for r := bufio.NewReader(in); ; {
		var line []byte
		err := bufio.ErrBufferFull
		for errors.Is(err, bufio.ErrBufferFull) {
			var part []byte
			part, err = r.ReadSlice('\n')
			if len(line) <= maxLine { // drop the rest of a line that is too long
				line = append(line, part...)
			}
		}
		if len(line) > maxLine {
			_ = answers.Encode(Response{Error: fmt.Sprintf("the line exceeds the limit of %d bytes", maxLine)})
		} else if len(line) > 0 {
			_ = answers.Encode(s.respondToLine(string(line)))
		}
		if err != nil {
			return
		}
	}
}

// respondToLine runs a command from standard input.
func (s *Server) respondToLine(line string) Response {
	words, err := splitCommand(line)
	if err != nil {
		return Response{Error: err.Error()}
	}
	return s.respond(words)
}

// ServeHTTP handles POST /COMMAND/ARGUMENT/….
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	words := splitPath(r.URL.EscapedPath())
	a := Response{Error: "use POST /COMMAND/ARGUMENT/…, such as /crash/1, without a query or a body; see logbook test-server --help"}
	// Accept only POST requests without an Origin header, so that a web page cannot send commands.
	if r.Method == http.MethodPost && len(words) > 0 && r.Header.Get("Origin") == "" {
		// Arguments are read only from the URL path. If the command has optional arguments, reject a query string or body,
		// so that arguments sent there are not silently ignored.
		if c, _ := findCommand(words[0]); !c.variadic() || r.URL.RawQuery == "" && r.ContentLength == 0 {
			a = s.respond(words)
		}
	}
	if !a.OK {
		w.WriteHeader(http.StatusBadRequest)
	}
	_ = json.NewEncoder(w).Encode(a) // fails only if the client has disconnected
}
