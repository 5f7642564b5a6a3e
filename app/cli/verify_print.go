package cli

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/binlogmq/binlogmq/control/mirror/drift"
	"github.com/binlogmq/binlogmq/control/mirror/verify"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// verifyPrinter writes results to standard output and progress to standard error.
type verifyPrinter struct {
	a       *app
	heading string
	empty   []*verify.Result // see emptyResults

	width    int // of the terminal, where progress overwrites one line; otherwise 0
	interval time.Duration
	printed  time.Time
}

func newVerifyPrinter(a *app) *verifyPrinter {
	p := &verifyPrinter{a: a, interval: 5 * time.Second, printed: time.Now()}
	if f, ok := a.errs.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
			p.width, p.interval = width, 200*time.Millisecond
		}
	}
	return p
}

func (p *verifyPrinter) progress(at verify.Progress) {
	now := time.Now()
	if now.Sub(p.printed) < p.interval {
		return
	}
	p.printed = now
	line := withoutControls(progressText(at))
	if p.width > 0 {
		fmt.Fprintf(p.a.errs, "\r\x1b[K%.*s", p.width-1, line)
	} else {
		fmt.Fprintln(p.a.errs, line)
	}
}

func progressText(at verify.Progress) string {
	switch {
	case at.Done == 0:
		return at.Step
	case at.Total <= at.Done:
		return fmt.Sprintf("%s: %d %s", at.Step, at.Done, at.Unit)
	}
	text := fmt.Sprintf("%s: %d %s, %d%%", at.Step, at.Done, at.Unit, 100*at.Done/at.Total)
	if at.Left > 0 {
		text += fmt.Sprintf(", about %v left", at.Left.Round(time.Second))
	}
	return text
}

func (p *verifyPrinter) clear() {
	if p.width > 0 {
		fmt.Fprint(p.a.errs, "\r\x1b[K")
	}
}

func (p *verifyPrinter) result(r *verify.Result) {
	p.clear()
	switch {
	case p.a.json:
	case isEmpty(r):
		p.empty = append(p.empty, r)
	default:
		p.table(r)
	}
}

func (p *verifyPrinter) table(r *verify.Result) {
	a := p.a
	if heading := fmt.Sprintf("pipeline %s, sink %s", r.Destination, r.Sink); heading != p.heading {
		p.heading = heading
		a.printf("%s", heading)
	}
	if r.KeyHistory != nil {
		p.history(r)
	}
	if r.Err != nil {
		a.printf("  %s: %s", cmp.Or(withoutControls(r.Table), "not verified"), withoutControls(errcode.CLIFailed.Wrap(r.Err).Error()))
		return
	}
	when := ""
	if r.Repaired != (verify.Repairs{}) {
		when = ", after the repair"
	}
	if r.KeyHistory == nil {
		a.printf("  %s -> %s%s: %s", withoutControls(r.Table), withoutControls(r.Topic), when, countsText(r))
	}
	for _, f := range r.Findings {
		a.printf("    %d %s: %s", f.Count, f.Status, f.Description)
		for _, e := range f.Examples {
			if len(e.Columns) > 0 {
				e.Key += " differs in " + strings.Join(e.Columns, ", ")
			}
			a.printf("      %s", withoutControls(e.Key))
		}
		if more := f.Count - int64(len(f.Examples)); more > 0 && more < f.Count {
			a.printf("      and %d more", more)
		}
	}
	if r.Unreachable != "" {
		table := drift.TableOf(r.Sink, r.Name.Name)
		a.printProse("    ", "Its drift record stays, because "+r.Unreachable+".")
		a.printProse("    ", "Fix: "+drift.Describer{Path: a.configPath, Destination: r.Destination}.UnreachableFix(table))
	}
	if r.CascadesWaiting {
		a.printf("    Cascades into this table wait for their automatic repair, which may remove these differences.")
	}
}

func countsText(r *verify.Result) string {
	return fmt.Sprintf("%d equal, %d missing, %d stale, %d extra, %d unknown", r.Equal, r.Missing, r.Stale, r.Extra, r.Unknown)
}

// verifyTotals sums the results of a run.
type verifyTotals struct {
	verify.Result
	compared, failed, refusedTables int
	mostlyUnknown                   []string // tables
	othersKeys                      int64    // the part of Extra that the sinks did not provably write
	adoptableKeys                   int64    // the part of those whose producers have been silent
	oversized                       int64    // the part of Unknown that no repair would change
	cascadesWaiting                 bool     // in all tables that differ
}

func sumResults(results []*verify.Result) *verifyTotals {
	t := new(verifyTotals)
	t.cascadesWaiting = !slices.ContainsFunc(results, func(r *verify.Result) bool { return r.Differences() > 0 && !r.CascadesWaiting })
	for _, r := range results {
		switch {
		case r.Err == nil:
			t.compared++
		case !r.Refused() && errcode.Of(r.Err) != errcode.CLIUsage: // the latter is a key that does not fit the table
			t.failed++
		case r.Table != "":
			t.refusedTables++
		}
		if r.MostlyUnknown() && r.KeyHistory == nil {
			t.mostlyUnknown = append(t.mostlyUnknown, r.Table)
		}
		t.Equal += r.Equal
		t.Missing += r.Missing
		t.Stale += r.Stale
		t.Extra += r.Extra
		t.Unknown += r.Unknown
		t.oversized += r.Oversized()
		t.othersKeys += min(r.Outcome.Others.Keys, r.Extra)
		t.adoptableKeys += min(r.Outcome.Others.Adoptable, r.Extra)
	}
	return t
}

func (p *verifyPrinter) summary(t *verifyTotals, opts *verify.Options) {
	p.emptyResults()
	a, outcome := p.a, "No differences"
	switch {
	case t.compared == 0:
		return
	case t.Differences() > 0:
		outcome = "Differences found"
	case t.failed > 0:
		outcome = "Incomplete"
	case t.Unknown > 0:
		outcome = "No proven differences"
	}
	a.printf("\n%s: %s.", outcome, countsText(&t.Result))
	if n := len(t.mostlyUnknown); n > 0 {
		a.printf("Most rows could not be judged in %d of %d tables, such as %s.", n, t.compared, withoutControls(t.mostlyUnknown[0]))
	}
	if t.refusedTables > 0 {
		a.printf("Tables that cannot be compared: %d.", t.refusedTables)
	}
	if t.Differences() > 0 && t.cascadesWaiting {
		a.printf("Verify again after the cascades are repaired, or set --wait above auto_repair.delay.")
		return
	}
	if len(opts.Key) > 0 {
		if t.Differences()+t.Unknown > 0 {
			a.printf("To check the whole table and see how to repair it, leave out --key.")
		}
		return
	}
	if t.Missing+t.Stale > 0 && !opts.Repair {
		a.printf("To republish missing and stale rows, use --repair.")
	}
	if t.Extra > t.othersKeys && !opts.DeleteExtra {
		a.printf("To delete the extra keys that binlogmq wrote, use --repair --delete-extra.")
	}
	if t.othersKeys > 0 {
		a.printf("Extra keys that another producer may have written, which verify never deletes: %d.", t.othersKeys)
	}
	if t.adoptableKeys > 0 {
		a.printf("A mirror can adopt %d of them after its next comparison; see: %s", t.adoptableKeys, errcode.Command("recover", a.configPath))
	}
	if t.othersKeys > t.adoptableKeys {
		a.printf("To remove those that cannot be adopted, have their producer delete them, or publish the table to a new topic.")
	}
	if t.Unknown > t.oversized && !(opts.Repair && opts.Strict) {
		a.printf("To republish the rows of unknown keys, use --repair --strict, or take a snapshot.")
	}
	if t.oversized > 0 {
		a.printf("To publish oversized rows whole, raise the topic's size limit, set max_message_bytes to it, reload, and use --repair.")
	}
}

func (p *verifyPrinter) json(results []*verify.Result, ok bool) error {
	type table struct {
		*verify.Result
		Error string `json:"error,omitempty"`
	}
	tables := make([]table, len(results))
	for i, r := range results {
		if tables[i].Result = r; r.Err != nil {
			tables[i].Error = errcode.CLIFailed.Wrap(r.Err).Error()
		}
	}
	return p.a.printJSON(map[string]any{"ok": ok, "tables": tables})
}
