package web

import (
	"context"
	"encoding/json"
	"errors"
	"mime"
	"net/http"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"logbook/engine/internal/clients/query"
)

const (
	maxDownloads = 4 // limit on concurrent downloads

	// transactionWait is how long a download waits for the transactions that were open at its start.
	// It is below requestTimeout, which limits the search for the last records.
	transactionWait = 20 * time.Second

	downloadChunkBytes = 64 << 10
	// downloadWriteTimeout is how long the client may take to accept a chunk. It replaces the
	// server's write timeout, which would limit the whole download.
	downloadWriteTimeout = time.Minute
)

type downloadQuery struct {
	Search
	Expectation
	Format  string `query:"format" default:"jsonl" enum:"jsonl,csv"`
	Summary bool   `query:"summary" doc:"end with a line of JSON that has the fields complete, records, notes and error"`
}

// downloadSummary is the last line of a download that asks for it. A browser can read neither
// trailers nor the reason for a broken response.
type downloadSummary struct {
	Complete bool     `json:"complete"`
	Records  int64    `json:"records"`
	Notes    []string `json:"notes,omitempty"`
	Error    string   `json:"error,omitempty"`
}

// incompleteLine ends a failed download that has no summary, in case a proxy hides that the
// response broke off. It omits the cause, which could quote a record and become a formula.
const incompleteLine = "ERROR: this download is incomplete\n"

var downloadTypes = map[string]string{"jsonl": "application/jsonl", "csv": "text/csv; charset=utf-8"}

func downloadRoute(h huma.API, a *api) {
	op := huma.Operation{
		OperationID: "download", Method: http.MethodGet, Path: apiPath + "download",
		Summary:   "Streams every record that a search finds, as JSON Lines or CSV",
		Responses: map[string]*huma.Response{"200": {Description: "The records"}},
	}
	huma.Register(h, op, func(_ context.Context, q *downloadQuery) (*huma.StreamResponse, error) {
		return &huma.StreamResponse{Body: func(ctx huma.Context) {
			_, w := humago.Unwrap(ctx)
			err := a.httpError(a.download(ctx.Context(), w, q))
			if e, ok := errors.AsType[huma.StatusError](err); ok {
				writeProblem(w, e.GetStatus(), e.Error())
			}
		}}, nil
	})
}

// download sends the matches of a search. It returns an error only if it has sent nothing.
func (a *api) download(ctx context.Context, w http.ResponseWriter, q *downloadQuery) error {
	c, err := a.clientFor(callerOf(ctx))
	if err != nil {
		return err
	}
	defer c.Close()

	setup, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s, err := a.newScan(setup, c, q.Search, a.decoder, true)
	if err != nil {
		return err
	}
	if err := a.checkTopicID(q.Topic, q.Expectation); err != nil {
		return err
	}
	if err := a.downloads.acquire(ctx); err != nil {
		return err
	}
	defer a.downloads.release()

	filename := map[string]string{"filename": q.Topic + "." + q.Format}
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", filename))
	w.Header().Set("Content-Type", downloadTypes[q.Format])

	d := &download{w: w}
	ctx, stop := d.stopAtShutdown(ctx, a.shutdown)
	defer stop()

	err = a.httpError(d.writeRecords(ctx, s, q.Format))
	switch {
	case q.Summary && err == nil:
		d.writeSummary(downloadSummary{Complete: true, Records: d.records, Notes: s.notes(ctx)})
	case q.Summary:
		d.writeSummary(downloadSummary{Records: d.records, Error: err.Error()})
	case err != nil:
		d.chunk = append(d.chunk, incompleteLine...)
		_ = d.flush()
		panic(http.ErrAbortHandler) // this leaves out the end of the response, so the client fails too
	}
	return nil
}

// download writes the body of a response in chunks.
type download struct {
	w       http.ResponseWriter
	chunk   []byte // whole lines that are not sent yet
	records int64
}

// stopAtShutdown makes a shutdown end the download, even if the client has stopped reading.
func (d *download) stopAtShutdown(ctx context.Context, shutdown <-chan struct{}) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-shutdown:
			cancel()
			_ = http.NewResponseController(d.w).SetWriteDeadline(time.Now())
		case <-ctx.Done():
		}
	})

	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}

func (d *download) writeRecords(ctx context.Context, s *scan, format string) error {
	columns, appendRecord := jsonColumns, query.AppendJSONLine
	if format == "csv" {
		columns, appendRecord = csvColumns(s.Matcher.Fields), query.AppendCSVRow
		d.chunk = query.AppendCSVHeader(d.chunk, columns)
	}
	if err := d.flush(); err != nil { // the first match may be a long way off
		return err
	}

	for ctx.Err() == nil {
		r, err := s.Next(ctx)
		if err != nil {
			return err
		}
		if r == nil {
			return d.flush()
		}

		d.chunk = appendRecord(d.chunk, columns, r)
		d.records++
		if len(d.chunk) < downloadChunkBytes {
			continue
		}
		if err := d.flush(); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// writeSummary ignores a failure, which the client notices by the missing line.
func (d *download) writeSummary(summary downloadSummary) {
	line, _ := json.Marshal(summary)
	d.chunk = append(append(d.chunk, line...), '\n')
	_ = d.flush()
}

func (d *download) flush() error {
	response := http.NewResponseController(d.w)
	_ = response.SetWriteDeadline(time.Now().Add(downloadWriteTimeout)) // not every writer has one

	_, err := d.w.Write(d.chunk)
	d.chunk = d.chunk[:0]
	if err != nil {
		return err
	}
	return response.Flush()
}
