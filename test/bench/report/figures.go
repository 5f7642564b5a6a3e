package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const notMeasured = "not measured"

// figures holds the measurements by name, and the names that were asked for in vain.
type figures struct {
	values  map[string]float64
	missing []string
}

// parseFigures reads the lines "figure NAME VALUE UNIT", and skips all others.
func parseFigures(output string) *figures {
	f := &figures{values: map[string]float64{}}
	for line := range strings.Lines(output) {
		var name string
		var value float64
		if _, err := fmt.Sscanf(line, "figure %s %g", &name, &value); err == nil {
			f.values[name] = value
		}
	}
	return f
}

func (f *figures) value(name string) (float64, bool) {
	value, measured := f.values[name]
	if !measured && !slices.Contains(f.missing, name) {
		f.missing = append(f.missing, name)
	}
	return value, measured
}

func (f *figures) text(name string) string {
	value, measured := f.value(name)
	if !measured {
		return notMeasured
	}
	return rounded(value)
}

// cells returns a table cell for each word, whose figure's name is the pattern with that word for its *.
func (f *figures) cells(pattern, words string) string {
	var cells []string
	for word := range strings.FieldsSeq(words) {
		cells = append(cells, f.text(strings.Replace(pattern, "*", word, 1)))
	}
	return strings.Join(cells, " | ")
}

func (f *figures) ratio(name, over string) string {
	dividend, hasDividend := f.value(name)
	divisor, hasDivisor := f.value(over)
	if !hasDividend || !hasDivisor {
		return notMeasured
	}
	return rounded(dividend / divisor)
}

// rounded formats v with two significant digits, or three from 100 on, and with thousands separators.
func rounded(v float64) string {
	digits := 2
	if v >= 100 {
		digits = 3
	}
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', digits, 64), 64)
	if v < 10 {
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	text := strconv.FormatFloat(v, 'f', 0, 64)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
