package fileimport

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"strings"
)

func (r *csvReader) encodeRow(cells []string) (_ []byte, err error) {
	out := append(r.scratch[:0], '{')
	for i := range r.columns {
		c := &r.columns[i]
		if (c.name == "" || c.name == indexColumn) && strings.TrimSpace(cells[i]) == "" {
			continue
		}
		if c.name == "" {
			return nil, fmt.Errorf("column %d contains %.40q, but has no name in %s; %s",
				i+1, cells[i], r.origin, r.namesAdvice(r.row))
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		if out, err = r.appendField(out, c, cells[i]); err != nil {
			return nil, fmt.Errorf("column %q: %w", c.name, err)
		}
	}
	r.scratch = append(out, '}')
	return bytes.Clone(r.scratch), nil
}

// appendField appends a cell and its column's name, unless the cell could be misread.
func (r *csvReader) appendField(out []byte, c *column, cell string) ([]byte, error) {
	if err := r.checkDecimalComma(c, cell); err != nil {
		return nil, err
	}
	if r.opt.mayContradictSample(r.row.line) && r.row.line > int64(r.opt.shortSample) {
		if err := c.confirmType(cell, r.row.line, r.opt); err != nil {
			return nil, err
		}
	}

	out, err := c.appendCell(append(out, c.prefix...), cell, r.row.line, r.opt)
	if err == nil && r.layout.delimiter == ';' && r.opt.Numbers == "" {
		err = c.checkThousands(cell, r.opt)
	}
	return out, err
}

// checkDecimalComma reports a cell such as 1,5, unless the options say how to read it. With semicolons as delimiters it
// is almost certainly a number, so storing it as text would be a mistake.
func (r *csvReader) checkDecimalComma(c *column, cell string) error {
	isText := c.kind == textType && (c.forced || c.isText)
	if r.opt.Numbers != "" || r.noted.comma || isText || !strings.Contains(cell, ",") {
		return nil
	}
	s := strings.TrimSpace(cell)
	if !commaNumber.MatchString(s) {
		return nil
	}
	if c.forced || r.layout.delimiter == ';' {
		otherwise := "use " + r.opt.spell("Numbers", "point") + " to keep it as text"
		if c.forced {
			otherwise = "remove the comma"
		}
		return fmt.Errorf("%.40q may have a decimal comma; if so, use %s, and otherwise %s",
			s, r.opt.spell("Numbers", "comma"), otherwise)
	}
	r.noted.comma = true
	r.opt.notef("line %d: %.40q is stored as text; if that is a decimal comma, set %s to comma", r.row.line, s, r.opt.name("Numbers"))
	return nil
}

// appendCell appends a cell as a JSON number, string or null.
func (c *column) appendCell(out []byte, cell string, line int64, opt *Options) ([]byte, error) {
	switch {
	case cell == "" && (opt.Numbers != textType || c.kind == numberType):
		return append(out, "null"...), nil
	case c.kind == textType:
		return appendString(out, cell), nil
	}
	s, number := classify(cell, opt.Numbers == "comma")
	if c.kind == "" && s != blank { // the sample of a pipe had no value in this column
		c.observe(cell, line, opt)
		c.kind, _ = c.decide(opt)
		return c.appendCell(out, cell, line, opt)
	}
	switch {
	case s == blank:
		return append(out, "null"...), nil
	case s != other:
		return append(out, number...), nil
	case c.forced:
		return appendForcedNumber(out, cell, opt)
	case !c.noted:
		c.noted = true
		opt.notef("line %d: %.40q is stored as text, but earlier rows made column %q numeric; "+
			"for one type, load a file instead of a pipe, or set its type to text in %s",
			line, cell, c.name, opt.name("Types"))
	}
	return appendString(out, cell), nil
}

// appendForcedNumber appends a cell that is not a JSON number, such as 007, +5 or NA, to a column of numbers.
func appendForcedNumber(out []byte, cell string, opt *Options) ([]byte, error) {
	s := strings.TrimSpace(cell)
	if isMissing(s) {
		return append(out, "null"...), nil
	}
	if opt.Numbers == "comma" {
		s = strings.NewReplacer(",", ".", ".", ",").Replace(s)
	}
	_, err := strconv.ParseFloat(s, 64)
	m := relaxedNumber.FindStringSubmatch(s)
	if err != nil || m == nil {
		return nil, fmt.Errorf("%.40q is not a number; fix the field, or remove the column from %s", cell, opt.name("Types"))
	}
	return append(out, m[1]+cmp.Or(m[2], "0")+m[3]+m[4]...), nil
}

// appendString appends valid UTF-8 as a JSON string.
func appendString(out []byte, s string) []byte {
	out, _ = jsontext.AppendQuote(out, s) // it fails only for invalid UTF-8
	return out
}
