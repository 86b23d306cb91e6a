package web_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"logbook/engine/internal/testkit/testmode"
	"logbook/engine/wire"
)

// randomContent returns nil, arbitrary bytes, or text with characters that forms and parsers tend to alter.
func randomContent(random *rand.Rand, textOnly bool) []byte {
	pieces := []string{"\r", "\n", "\r\n", "\x00", "\t", " ", ": ", "\ufeff", "\u2028", "\u0085", "e\u0301", "😀", `"`, `\`, "<b>", "0x1", `{"n": 1.0}`}
	kind, out := random.IntN(6), []byte{}
	for range random.IntN(6) {
		if kind == 0 && !textOnly {
			out = append(out, byte(random.Uint32()))
		} else {
			out = append(out, pieces[random.IntN(len(pieces))]...)
		}
	}
	if kind == 1 {
		return nil
	}
	return out
}

func TestProduceAgainKeepsBytesInABrowser(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "produces 30 records through a browser")
	const n = 30
	s, random := startSite(t, 1, nil, nil), rand.New(rand.NewPCG(1, 1))
	s.createTopic("t", 5)
	records := make([]wire.Record, n)
	for i := range records {
		r := &records[i]
		r.Key, r.Value = randomContent(random, false), randomContent(random, false)
		for range max(random.IntN(3), 60*(1-i)) { // record 0 gets more headers than the UI's record list shows; the others get a few
			h := wire.Header{Key: string(randomContent(random, true)), Value: randomContent(random, false)}
			r.Headers = append(r.Headers, h, h)
		}
	}
	records[1].Value = make([]byte, 10_000)
	s.produce("t", 3, records...)
	runInBrowser(t, s, "#/topics/t/records?order=oldest", fmt.Sprintf(`
		for (let i = 0; i < %d; i++) {
			const opener = await until("a record", () => document.querySelector("[aria-label='Partition 3, offset " + i + "']"));
			opener.click();
			(await until("its last button", () => opener.closest("tr").nextSibling.querySelector(".buttons > :last-child"))).click();
			await press("Produce");
			await until("the dialog to close", () => !document.querySelector("dialog"));
		}`, n))
	got, err := s.client.Fetch(t.Context(), "t", 3, n, 0, 0)
	require.NoError(t, err)
	require.Len(t, got.Records, n)
	for i, r := range got.Records {
		require.Equal(t, records[i], wire.Record{Key: r.Key, Value: r.Value, Headers: r.Headers})
	}
}

func TestFormatsAndEditsInABrowser(t *testing.T) {
	testmode.SkipUnlessExhaustive(t, "it starts a browser")
	s := startSite(t, 1, nil, nil)
	s.createTopic("t", 1)
	key := []byte{0, 0, 0, 0, 0, 0, 0, 49}
	s.produce("t", 0, wire.Record{Key: key, Value: []byte("{\r\n\"city\":\"Z\\u00fcrich\"}")})
	runInBrowser(t, s, "#/topics/t/records", `
		await see("0x0000000000000031");
		await fill("Keys as", "integer");
		await until("the key as an integer", () => document.querySelector("td.key").textContent === "49");
		document.querySelector(".opener").click();
		await see('"city": "Zürich"');
		const menu = document.querySelector("[aria-label='Show value as']");
		menu.value = "hex";
		menu.dispatchEvent(new Event("change"));
		await see("7b 0d 0a 22");
		await press("Produce it again…");
		await fill("Value", "a\nb");
		await press("Add a header");
		await fill("Header name", "h");
		await fill("Header value", "-2");
		document.querySelector("[aria-label='Header value encoding']").value = "int32";
		await press("Produce");
		await see("at offset 1");`)
	got, err := s.client.Fetch(t.Context(), "t", 0, 1, 0, 0)
	require.NoError(t, err)
	require.Equal(t, key, got.Records[0].Key)
	require.Equal(t, "a\r\nb", string(got.Records[0].Value))
	require.Equal(t, []wire.Header{{Key: "h", Value: []byte{255, 255, 255, 254}}}, got.Records[0].Headers)
}
