package storyboard

import (
	"encoding/xml"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSnapshotsAreCopiedAndEscaped(t *testing.T) {
	type record struct{ Value string }
	r := &struct {
		ID, HW int
		ISR    []int
		Log    []record
	}{ID: 1, ISR: []int{1, 2}, Log: []record{{"<a>"}}}
	var s Story
	s.Add("this & that", r)
	r.Log[0].Value, r.ISR, r.HW = "b", nil, 1
	s.Add("later", r)

	require.Equal(t, "1. this & that\n   broker 1  leader, ISR [1 2]  HW 0  0:<a>\n2. later\n   broker 1  follower  HW 1  0:b", s.text())
	var picture struct {
		Records []string `xml:"g>text"`
	}
	require.NoError(t, xml.Unmarshal([]byte(s.svg()), &picture))
	require.Equal(t, []string{"0: <a>", "0: b"}, picture.Records)
}

func TestFurtherLinesOfACaptionAreNotes(t *testing.T) {
	var s Story
	s.Add("step\nf(<a>)\ng()")

	require.Equal(t, "1. step\n   f(<a>)\n   g()", s.text())
	var picture struct {
		Lines []string `xml:"text"`
	}
	require.NoError(t, xml.Unmarshal([]byte(s.svg()), &picture))
	require.Equal(t, []string{"1. step", "f(<a>)", "g()", "high watermark"}, picture.Lines)
}
