package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/record"
	_ "logbook/engine/schema"
	"logbook/engine/server"
	"logbook/engine/stream"
	"logbook/engine/wire"
)

type decodedPage struct {
	Records []struct {
		Value        *content
		DecodedValue *content `json:"decoded_value"`
		DecodeError  string   `json:"decode_error"`
	}
	Notes []string
}

// startAvroSite starts a site with a schema registry, and a topic with a paid order, a failed one and a truncated one.
func startAvroSite(t *testing.T) (*site, *srfake.Registry) {
	registry := srfake.New()
	t.Cleanup(registry.Close)
	registry.SeedSchema("t-value", 1, 7, sr.Schema{Schema: `{"type":"record","name":"Order","fields":[
		{"name":"status","type":{"type":"enum","name":"Status","symbols":["PAID","FAILED"]}}]}`})
	s := startSite(t, 1, nil, func(s *server.Settings) {
		s.SchemaRegistry = strings.Replace(registry.URL(), "//", "//alice:hunter2@", 1)
	})
	s.createTopic("t", 1)
	const prefix = "\x00\x00\x00\x00\x07"
	s.produce("t", 0, recordAt(1, "a", prefix+"\x00"), recordAt(2, "b", prefix+"\x02"), recordAt(3, "c", prefix))
	return s, registry
}

func TestSearchDecodesWithTheOperatorsRegistry(t *testing.T) {
	s, registry := startAvroSite(t)
	registry.Intercept(func(w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(http.StatusBadGateway); return true })
	detail := s.requireError(http.StatusServiceUnavailable, http.MethodGet, "/api/v1/records?topic=t&text=failed", nil)
	assert.Contains(t, detail, "the schema registry at "+registry.URL()+" answered 502")
	got := get[decodedPage](s, "/api/v1/records", "topic", "t")
	assert.Len(t, got.Records, 3, "browsing works without the registry")
	assert.Contains(t, got.Notes, detail)

	registry.ClearInterceptors()
	for name, value := range map[string]string{"text": "failed", "field": "status=FAILED"} {
		got := get[decodedPage](s, "/api/v1/records", "topic", "t", name, value)
		require.Len(t, got.Records, 1)
		assert.JSONEq(t, `{"status":"FAILED"}`, *got.Records[0].DecodedValue.Text)
		assert.Equal(t, 6, got.Records[0].Value.Size, "the stored bytes are included")
		assert.Contains(t, strings.Join(got.Notes, ""), "1 record could not be decoded")
	}
	assert.Contains(t, get[decodedPage](s, "/api/v1/records", "topic", "t").Records[0].DecodeError, "does not match schema 7")
	assert.Contains(t, get[map[string]any](s, "/api/v1/record", "topic", "t", "partition", "0", "offset", "0"), "decoded_value")
	assert.Contains(t, s.requireError(http.StatusBadRequest, http.MethodGet, "/api/v1/records?topic=t&field=status", nil), "PATH=VALUE")
}

func TestDecodedSearchInABrowser(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it starts a browser")
	s, _ := startAvroSite(t)
	runInBrowser(t, s, "#/topics/t/records", `
		await see('{"status":"PAID"}');
		await see("does not match schema 7");
		await fill("Field equals", "status=FAILED");
		await press("Search");
		await see("1 record found, 3 scanned.");
		await see("Note: 1 record could not be decoded");
		document.querySelector(".opener").click();
		await see('"status": "FAILED"');`)
}

// However a search is split into pages, their notes count each unreadable record once.
func TestPagesCountUnreadableRecords(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 2)
	for i := range 30 {
		s.produce("t", i%2, recordAt(int64(i), "k", []string{`{"a":[1,2],"b":NaN}`, `{"a":`, `{"a":3}`}[i%3]))
	}
	for _, order := range []string{"newest", "oldest"} {
		matches, unreadable := 0, 0
		for at, more := "", true; more; {
			got := get[struct {
				Records []struct{ Field content }
				Next    string
				More    bool
				Notes   []string
			}](s, "/api/v1/records", "topic", "t", "field", "a=1", "order", order, "limit", "3", "at", at)
			for _, r := range got.Records {
				assert.Equal(t, "[1,2]", *r.Field.Text)
			}
			for _, note := range got.Notes {
				var n int
				_, err := fmt.Sscanf(note, "%d record", &n)
				require.NoError(t, err, note)
				unreadable += n
			}
			matches, at, more = matches+len(got.Records), got.Next, got.More
		}
		assert.Equal(t, [2]int{10, 10}, [2]int{matches, unreadable}, order)
	}
}

func TestSearchResultsInABrowser(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	long := strings.Repeat("x", 5000)
	records := []wire.Record{recordAt(0, "k", "{"), recordAt(1, "=1+1", "\x00\x00\x01\x86\xa1"+`{"id": 9007199254740993, "a": "<b>", "long": "`+long+`"}`)}
	for i := range 50 {
		records = append(records, recordAt(int64(2+i), "k", `{"a":"<b>"}`), recordAt(int64(2+i), "k", "{"))
	}
	s.produce("t", 0, records...)
	runInBrowser(t, s, "#/topics/t/records?field=a%3D%3Cb%3E", `
		await press("Continue search");
		await see("Note: 51 records could not be searched for fields");
		await until("the field's column", () => [...document.querySelectorAll(".matched")].map(e => e.textContent).join("") === "a" + "<b>".repeat(51));
		for (const [format, want] of [
			["JSON Lines", '"key":"=1+1","value":{"id":9007199254740993,"a":"<b>","long":"`+long+`"}}\n'],
			["CSV", ',\'=1+1,"{""id"":9007199254740993,""a"":""<b>"",""long"":""`+long+`""}",,,<b>\n'],
		]) {
			const text = await download(format);
			if (!text.endsWith(want)) throw new Error(format + " ends in " + text.slice(-5200));
		}
		await fill("Show", "live");
		await until("Stop above the list", () => document.querySelector(".progress")?.textContent.includes("Stop"));`)
}

func TestSearchNamesAnOpenTransaction(t *testing.T) {
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	s.produce("t", 0, recordAt(1, "k", "before"))
	c := s.client.Stream()
	defer c.Close()
	p, err := c.TransactionalProducer(t.Context(), "refunds", stream.TransactionOptions{})
	require.NoError(t, err)
	require.NoError(t, p.Transact(t.Context(), func(tx *stream.Transaction) error {
		large := record.Record{Value: make([]byte, 400<<10)} // large, so that the producer sends it before the commit
		require.NoError(t, tx.Append(t.Context(), "t", large, large, large, large))
		require.Eventually(t, func() bool {
			end, _ := c.Transport().Offset(t.Context(), stream.Partition{Topic: "t"}, stream.HighWatermark, time.Time{})
			return end > 1
		}, time.Minute, 10*time.Millisecond)
		s.produce("t", 0, recordAt(2, "k", "behind"))
		for _, order := range []string{"newest", "oldest"} {
			got := get[decodedPage](s, "/api/v1/records", "topic", "t", "text", "behind", "order", order)
			assert.Empty(t, got.Records)
			assert.Regexp(t, `open transaction \(transactional ID "refunds[^"]*", open for \w+\)`, strings.Join(got.Notes, ""))
		}
		return nil
	}))
}
