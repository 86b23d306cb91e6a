package fileimport

import "testing"

func TestTwoDelimitersFitEveryRow(t *testing.T) {
	const tie = "cannot tell the delimiter"
	two := Options{Columns: []string{"a", "b"}, Numbers: "point"}

	checkCSV(t, map[string]csvCase{
		"same width":      {text: "Name, Vorname;Ort\nMeier, Anna;Kiel\n", err: tie},
		"the wrong wider": {text: "a, b, c;d\nu, v, w;x\n", err: tie},
		"no spaces":       {text: "a|b,c,d\nu|v,w,x\n", err: tie},
		"punctuation":     {text: "a, b;c;d\nu, v;w;x\n", last: `{"a, b":"u, v","c":"w","d":"x"}`},
		"quotes":          {text: "a,\"b;c\"\nu,\"v;w\"\n", last: `{"a":"u","b;c":"v;w"}`},
		"tabs":            {text: "a\tb,c\nu\tv,w\n", last: `{"a":"u","b,c":"v,w"}`},
		"declared":        {text: "sep=;\na,b;c\nu,v;w\n", last: `{"a,b":"u,v","c":"w"}`},
		"named columns":   {text: "1,5;2,5\n3,5;4,5\n", opt: two, last: `{"a":"3,5","b":"4,5"}`},
		"decimal commas": {
			text: "a;b,EUR\nu;1,5\n", opt: Options{Numbers: "comma"}, last: `{"a":"u","b,EUR":1.5}`,
		},
		"a title": {text: "Sales, net\na;b\nu;v,w\nx;y,z\n", last: `{"a":"x","b":"y,z"}`},
	})
}
