package schema

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"logbook/engine/failure"
	"logbook/engine/internal/tlsfiles"
)

const (
	requestTimeout = 5 * time.Second
	// retryInterval is how long a schema that is unknown or invalid is remembered as such.
	retryInterval = time.Minute
	// maxFailures limits such lookups per retryInterval, because binary data can look like any number of schema IDs.
	maxFailures   = 200
	maxCodecs     = 10_000 // size of the cache
	maxReferences = 1000   // direct and indirect references of one schema
	// maxSchemaBytes limits a response, and also the sum of a schema's references.
	maxSchemaBytes = 16 << 20
)

var errUnknownSchema = errors.New("is not in the schema registry")

// OpenRegistry returns a Decoder that decodes each key and value with the schema it was written with. It contacts the
// registry when a record first names a schema. The address has the form
//
//	https://USER:PASSWORD@HOST:PORT/PATH?ca=FILE&cert=FILE&key=FILE
//
// in which only the host is required, and the default scheme is http. No error includes the user or the password.
func OpenRegistry(address string) (*Decoder, error) {
	u, user, err := parseAddress(address)
	if err != nil {
		return nil, err
	}
	files := u.Query()
	u.RawQuery = ""
	config, err := tlsfiles.Client(files.Get("ca"))
	if err == nil {
		err = tlsfiles.WithCertificate(config, files.Get("cert"), files.Get("key"))
	}
	if err != nil {
		return nil, fmt.Errorf("schema registry %v: %w", u, err)
	}
	options := []sr.ClientOpt{sr.URLs(u.String()), sr.UserAgent("logbook"), sr.HTTPClient(&http.Client{
		Timeout:   requestTimeout,
		Transport: limitedTransport{&http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: config, IdleConnTimeout: time.Minute}},
		// Talk only to the configured address.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})}
	if user != nil {
		password, _ := user.Password()
		options = append(options, sr.BasicAuth(user.Username(), password))
	}
	client, err := sr.NewClient(options...)
	if err != nil {
		return nil, err
	}
	return &Decoder{registry: &registry{client: client, address: u.String(), now: time.Now, loading: make(chan struct{}, 1)}}, nil
}

// limitedTransport fails the read of a response that exceeds maxSchemaBytes after decompression.
type limitedTransport struct{ http.RoundTripper }

func (t limitedTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(q)
	if err != nil {
		return nil, err
	}
	response.Body = http.MaxBytesReader(nil, response.Body, maxSchemaBytes)
	return response, nil
}

// parseAddress separates the credentials from a registry's address. They may be percent-encoded or not: generated
// secrets often contain a slash, which url.Parse would take for the end of the host.
func parseAddress(address string) (u *url.URL, user *url.Userinfo, err error) {
	// The error quotes nothing, because any part of a malformed address can be a password.
	invalid := errors.New("invalid schema registry address; write one address, such as http://HOST:8081 or https://USER:PASSWORD@HOST?ca=FILE")
	scheme, rest, ok := strings.Cut(strings.TrimSpace(address), "://")
	if !ok {
		scheme, rest = "http", scheme
	}
	if strings.Contains(rest, "://") {
		return nil, nil, invalid
	}
	beforeFiles := fileParameter.Split(rest, 2)[0] // a file's path can have an @ too
	if login, _, ok := strings.CutLast(beforeFiles, "@"); ok {
		name, password, _ := strings.Cut(login, ":")
		user, rest = url.UserPassword(unescape(name), unescape(password)), rest[len(login)+1:]
	}
	u, err = url.Parse(scheme + "://" + strings.TrimSuffix(rest, "/"))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Hostname() == "" || strings.Contains(u.Host, ",") || u.Fragment != "" {
		return nil, nil, invalid
	}
	for name := range u.Query() {
		if (name != "ca" && name != "cert" && name != "key") || u.Scheme != "https" {
			return nil, nil, invalid
		}
	}
	return u, user, nil
}

var fileParameter = regexp.MustCompile(`\?(ca|cert|key)=`)

func unescape(s string) string {
	if plain, err := url.PathUnescape(s); err == nil {
		return plain
	}
	return s
}

// registry fetches schemas and caches their codecs.
type registry struct {
	client  *sr.Client
	address string // without credentials
	now     func() time.Time
	loading chan struct{} // held while a schema is fetched, so that concurrent readers fetch it once

	mu     sync.Mutex
	codecs map[schemaRef]codec
	// failures holds the recent errors for keys (true) and values (false). Integer keys must not use up the values' limit.
	failures map[bool]map[schemaRef]error
	subjects map[int][]string // by schema ID
	expiry   time.Time        // when failures and subjects are cleared
	outage   error            // the last error of the registry itself
	outages  int              // number of such errors
}

func (r *registry) codec(ctx context.Context, ref schemaRef, isKey bool) (codec, error) {
	c, outages, err := r.cached(ref, isKey)
	if c != nil || err != nil {
		return c, err
	}
	select {
	case r.loading <- struct{}{}:
		defer func() { <-r.loading }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	c, outagesNow, err := r.cached(ref, isKey)
	if c != nil || err != nil {
		return c, err
	}
	if outagesNow != outages { // the registry failed during the wait; do not make every reader time out in turn
		return nil, r.outage
	}
	c, err = r.load(ctx, ref)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, unusable := errors.AsType[*failure.Error](err); unusable {
		r.outage, r.outages = err, r.outages+1
		return nil, err
	}
	if err != nil {
		r.failures[isKey][ref] = err
		return nil, err
	}
	if r.codecs == nil || len(r.codecs) >= maxCodecs {
		r.codecs = map[schemaRef]codec{}
	}
	r.codecs[ref] = c
	return c, nil
}

// cached returns the codec or the error that is known for a schema, if any.
func (r *registry) cached(ref schemaRef, isKey bool) (c codec, outages int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.codecs[ref]; c != nil {
		return c, r.outages, nil
	}
	r.expire()
	if err = r.failures[isKey][ref]; err == nil && len(r.failures[isKey]) >= maxFailures {
		err = fmt.Errorf("%v was not looked up after %d others failed, and probably %w", ref, maxFailures, errUnknownSchema)
	}
	return nil, r.outages, err
}

// expire forgets the answers that can change, once in a while. The caller holds mu.
func (r *registry) expire() {
	if now := r.now(); !now.Before(r.expiry) {
		r.failures, r.subjects = map[bool]map[schemaRef]error{false: {}, true: {}}, map[int][]string{}
		r.expiry = now.Add(retryInterval)
	}
}

// load fetches and compiles a schema. It returns a *failure.Error if the registry cannot be used.
func (r *registry) load(ctx context.Context, ref schemaRef) (c codec, err error) {
	var s sr.Schema
	if ref.guid != "" {
		var found sr.SubjectSchema
		found, err = r.client.SchemaByGUID(ctx, ref.guid)
		s = found.Schema
	} else {
		s, err = r.client.SchemaByID(ctx, ref.id)
	}
	if isNotFound(err) {
		return nil, fmt.Errorf("%v %w", ref, errUnknownSchema)
	}
	if err == nil && s.Schema == "" {
		err = errors.New("the response has no schema")
	}
	if err != nil {
		return nil, r.unusable(err)
	}
	if s.Type == sr.TypeJSON {
		return decodeJSON, nil
	}
	references, err := r.fetchReferences(ctx, ref, s)
	if err != nil {
		return nil, err
	}
	if s.Type == sr.TypeProtobuf {
		c, err = compileProtobuf(ctx, source{"registered schema.proto", s.Schema}, references)
	} else {
		c, err = compileAvro(s.Schema, references)
	}
	if err != nil {
		return nil, fmt.Errorf("%v is invalid: %w", ref, err)
	}
	return c, nil
}

// isNotFound reports whether a registry answered that it lacks a subject, version or schema. Any web server answers 404
// to a wrong address, but only a registry adds a code from 40401 up.
func isNotFound(err error) bool {
	e, ok := errors.AsType[*sr.ResponseError](err)
	return ok && e.ErrorCode/100 == http.StatusNotFound
}

// isWithheld reports whether a registry lacks an optional endpoint, or denies it to this user.
func isWithheld(err error) bool {
	if e, ok := errors.AsType[*sr.ResponseError](err); ok {
		return e.StatusCode < 500 && e.StatusCode != http.StatusTooManyRequests
	}
	_, wrongShape := errors.AsType[*json.UnmarshalTypeError](err)
	return wrongShape
}

// unusable describes a failed request. It leaves out the response's body, which may repeat the credentials.
func (r *registry) unusable(err error) error {
	var message string
	if e, ok := errors.AsType[*sr.ResponseError](err); ok {
		advice := "check the address"
		if e.StatusCode == http.StatusUnauthorized || e.StatusCode == http.StatusForbidden {
			advice = "check USER:PASSWORD@ in the address, and that the user may read schemas"
		} else if e.StatusCode >= 500 || e.StatusCode == http.StatusTooManyRequests {
			advice = "try again"
		}
		message = fmt.Sprintf("the schema registry at %s answered %d %s; %s", r.address, e.StatusCode, http.StatusText(e.StatusCode), advice)
	} else if e, ok := errors.AsType[*http.MaxBytesError](err); ok {
		message = fmt.Sprintf("the response of the schema registry at %s exceeds the limit of %d MiB; check the address", r.address, e.Limit>>20)
	} else if e, ok := errors.AsType[*url.Error](err); ok {
		message = fmt.Sprintf("cannot reach the schema registry at %s: %v", r.address, e.Err)
	} else {
		message = fmt.Sprintf("%s does not answer like a schema registry: %v", r.address, err)
	}
	return &failure.Error{Code: failure.Unavailable, Message: message}
}
