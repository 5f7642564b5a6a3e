package main

import (
	"fmt"
	"strings"
)

// bar shows a mode of the comparison with peers.
type bar struct{ mode, label, color string }

const ourColor, peerColor = "#0969da", "#8c959f"

var (
	binlogmq     = bar{"binlogmq", "binlogmq", ourColor}
	equalLatency = bar{"equal_latency", "at Maxwell's latency", ourColor}
	maxwell      = bar{"maxwell", "Maxwell", peerColor}
	debezium     = bar{"debezium", "Debezium", peerColor}
	canal        = bar{"canal", "Canal", peerColor}
)

var panels = []struct {
	title  string
	figure string // %s is the mode
	bars   []bar
}{
	{"Backlog to Kafka: CPU seconds per million rows (lower is better)", "backlog_%s_cpu", []bar{binlogmq, maxwell, debezium}},
	{"Backlog to Kafka: rows per second", "backlog_%s_rows", []bar{binlogmq, maxwell, debezium}},
	{"Backlog to Kafka: peak RSS in MiB (lower is better)", "backlog_%s_rss_peak", []bar{binlogmq, maxwell, debezium}},
	{"Backlog to Pulsar: CPU seconds per million rows (lower is better)", "backlog_pulsar_%s_cpu", []bar{binlogmq, canal}},
	{"Steady load: CPU seconds per million rows, with Kafka's (lower is better)", "steady_%s_total_cpu", []bar{binlogmq, equalLatency, maxwell}},
	{"Steady load: median latency in ms (lower is better)", "steady_%s_p50", []bar{binlogmq, equalLatency, maxwell}},
}

// chart draws one group of horizontal bars per panel.
func chart(f *figures) string {
	const left, longest, line = 170, 420, 22
	var body strings.Builder
	y := 0
	for _, p := range panels {
		var highest float64
		for _, b := range p.bars {
			value, _ := f.value(fmt.Sprintf(p.figure, b.mode))
			highest = max(highest, value)
		}
		if highest == 0 {
			continue
		}
		y += line + 10
		fmt.Fprintf(&body, `<text x="16" y="%d" font-weight="bold">%s</text>`+"\n", y, p.title)
		for _, b := range p.bars {
			y += line
			name := fmt.Sprintf(p.figure, b.mode)
			width := int(longest * f.values[name] / highest)
			fmt.Fprintf(&body, `<text x="16" y="%d">%s</text>`, y, b.label)
			fmt.Fprintf(&body, `<rect x="%d" y="%d" width="%d" height="16" fill="%s"/>`, left, y-13, width, b.color)
			fmt.Fprintf(&body, `<text x="%d" y="%d">%s</text>`+"\n", left+width+6, y, f.text(name))
		}
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="680" height="%d" role="img" font-family="sans-serif" font-size="13" fill="#1f2328">
<title>binlogmq and its peers</title>
<rect width="100%%" height="100%%" fill="#fff"/>
%s</svg>
`, y+line, &body)
}
