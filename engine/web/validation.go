package web

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/danielgtaylor/huma/v2"
)

// withStrictJSON rejects request bodies that encoding/json would silently alter: invalid UTF-8, unpaired surrogates and
// duplicate keys.
func withStrictJSON(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 || !strings.HasPrefix(r.URL.Path, apiPath) {
			next.ServeHTTP(w, r)
			return
		}
		if coding := r.Header.Get("Content-Encoding"); coding != "" && !strings.EqualFold(coding, "identity") {
			writeProblem(w, http.StatusUnsupportedMediaType, fmt.Sprintf("unsupported Content-Encoding %q; send the body uncompressed", coding))
			return
		}
		_, parameters, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
		if charset := strings.ToLower(parameters["charset"]); !slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, charset) {
			writeProblem(w, http.StatusUnsupportedMediaType, fmt.Sprintf("the body's charset is %q; it must be UTF-8", charset))
			return
		}
		body, err := io.ReadAll(io.LimitReader(r.Body, maxBody+1))
		if err != nil {
			writeProblem(w, http.StatusBadRequest, fmt.Sprintf("cannot read the request body: %v", err))
			return
		}
		if len(body) <= maxBody { // an oversized body needs no check, because the huma framework rejects it later
			if wrong := describeLossyJSON(body); wrong != "" {
				writeProblem(w, http.StatusBadRequest, wrong)
				return
			}
		}
		r.ContentLength = -1
		r.Header.Set("Content-Type", "application/json")
		r.Body = struct {
			io.Reader
			io.Closer
		}{io.MultiReader(bytes.NewReader(body), r.Body), r.Body}
		next.ServeHTTP(w, r)
	})
}

// describeLossyJSON describes a part of body that encoding/json would silently alter, or returns ""
// if there is none.
func describeLossyJSON(body []byte) string {
	const advice = `; send UTF-8, and encode binary data as {"base64":"…"}`
	if !utf8.Valid(body) {
		good := 0
		for c, n := utf8.DecodeRune(body); c != utf8.RuneError || n > 1; c, n = utf8.DecodeRune(body[good:]) {
			good += n
		}
		return fmt.Sprintf("byte %d of the body, 0x%02x, is not UTF-8%s", good+1, body[good], advice)
	}
	if !json.Valid(body) {
		return "" // the mistake is reported when the body is decoded
	}

	// The decoder's own check of duplicates heeds case, which encoding/json does not.
	d := jsontext.NewDecoder(bytes.NewReader(body), jsontext.AllowDuplicateNames(true))
	keys := map[int]map[string]bool{} // of the open object at each depth
	for {
		t, err := d.ReadToken()
		if e, ok := errors.AsType[*jsontext.SyntacticError](err); ok { // all else was checked above
			return fmt.Sprintf("%.6s in the body is an unpaired surrogate%s", body[e.ByteOffset:], advice)
		}
		if err != nil {
			return ""
		}

		depth := d.StackDepth()
		switch kind, tokens := d.StackIndex(depth); {
		case kind != jsontext.KindBeginObject:
		case tokens == 0:
			keys[depth] = map[string]bool{}
		case tokens%2 == 1:
			key := strings.ToLower(t.String())
			if keys[depth][key] {
				return fmt.Sprintf("duplicate key %q in the request body", t.String())
			}
			keys[depth][key] = true
		}
	}
}

// readJSON is like json.Unmarshal, but rewrites the errors that would hide their cause. A typed value is read after
// schema validation, so a type error means that an integer field holds a number such as 1.0.
func readJSON(data []byte, v any) error {
	if bytes.HasPrefix(data, []byte("\ufeff")) {
		return fmt.Errorf("the body starts with %+.10q; it must be JSON, without a byte-order mark", data)
	}

	err := json.Unmarshal(data, v)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s is %s; it must be an integer without a decimal point or exponent", strings.Trim(e.Field, "."), strings.TrimPrefix(e.Value, "number "))
	}
	return err
}

// joinValidationErrors copies the per-field validation errors into the "detail" field of the JSON error response.
func joinValidationErrors(_ huma.Context, _ string, v any) (any, error) {
	e, ok := v.(*huma.ErrorModel)
	if !ok || len(e.Errors) == 0 {
		return v, nil
	}
	var all []string
	for _, one := range e.Errors {
		message := one.Message
		if _, where, _ := strings.Cut(one.Location, "."); where != "" {
			message = where + ": " + message
		}
		all = append(all, message)
	}
	whole := *e
	whole.Detail = strings.Join(all, "; ")
	return &whole, nil
}

// withAPIRouting accepts a trailing slash on API paths, and answers unknown routes with a JSON error (RFC 9457).
func withAPIRouting(mux *http.ServeMux) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, apiPath) {
			mux.ServeHTTP(w, r)
			return
		}
		// Check the escaped path, because a trailing %2F is part of a resource name and must not be trimmed.
		if _, below, _ := strings.Cut(r.URL.EscapedPath(), apiPath); below != "" && strings.HasSuffix(below, "/") {
			r = r.Clone(r.Context())
			r.URL.Path, r.URL.RawPath = strings.TrimSuffix(r.URL.Path, "/"), strings.TrimSuffix(r.URL.RawPath, "/")
		}
		h, pattern := mux.Handler(r)
		if pattern != "" {
			mux.ServeHTTP(w, r)
			return
		}
		answer := &statusWriter{ResponseWriter: headerOnlyWriter{w.Header()}, status: http.StatusOK}
		h.ServeHTTP(answer, r) // let the mux choose between 404 and 405, and set the Allow header
		writeProblem(w, answer.status, fmt.Sprintf("unknown route %s %s; see /docs/", r.Method, r.URL.Path))
	})
}

// headerOnlyWriter is a ResponseWriter that keeps the headers and discards the status and body.
type headerOnlyWriter struct{ header http.Header }

func (u headerOnlyWriter) Header() http.Header         { return u.header }
func (u headerOnlyWriter) Write(b []byte) (int, error) { return len(b), nil }
func (u headerOnlyWriter) WriteHeader(int)             {}

// checkQueryParameters rejects unknown and repeated query parameters, which huma would ignore. Operations without query
// parameters accept any query.
func checkQueryParameters(h huma.API) func(huma.Context, func(huma.Context)) {
	return func(ctx huma.Context, next func(huma.Context)) {
		var known []string
		for _, p := range ctx.Operation().Parameters {
			if p.In == "query" {
				known = append(known, p.Name)
			}
		}
		u := ctx.URL()
		given, err := url.ParseQuery(u.RawQuery)
		wrong := ""
		for name, values := range given {
			switch {
			case !slices.Contains(known, name):
				wrong = fmt.Sprintf("unknown parameter %q; valid parameters are %s", name, strings.Join(known, ", "))
			case len(values) > 1:
				wrong = fmt.Sprintf("%s is given %d times; give it once", name, len(values))
			}
		}
		if err != nil {
			wrong = fmt.Sprintf("malformed query string: %v; separate parameters with & and escape special characters as %%XX", err)
		}
		if len(known) == 0 || wrong == "" {
			next(ctx)
			return
		}
		_ = huma.WriteErr(h, ctx, http.StatusUnprocessableEntity, wrong) // fails only if the client has disconnected
	}
}
