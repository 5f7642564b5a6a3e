package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/binlogmq/binlogmq/admin"
	"github.com/binlogmq/binlogmq/app/operator"
	"github.com/binlogmq/binlogmq/config"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

const (
	snapshotBarWidth    = 20
	snapshotBarTables   = 8               // tables with a bar of their own
	snapshotBarInterval = 5 * time.Second // between updates without a terminal
)

// waitForSnapshot shows progress on stderr and prints the result.
func (a *app) waitForSnapshot(ctx context.Context, o *operator.Operator, d *config.Destination, id string, target operator.Target) error {
	if !target.Running {
		return errcode.CLIAdminUnreachable.Errorf("snapshot %s is queued, but no process runs pipeline %s", id, d.Name).
			WithFix("start binlogmq, then follow it with: binlogmq snapshot status")
	}
	if !a.json {
		a.printf("snapshot %s requested (%s)", id, targetText(target))
	}
	begin, bar := time.Now(), snapshotBar{out: a.errs, id: id}
	result, err := o.WaitSnapshot(ctx, d, id, bar.update)
	bar.erase()
	switch {
	case ctx.Err() != nil:
		cancel := errcode.Command("snapshot cancel", o.Config.Path(), "--id", id, "--destination", d.Name, "--admin", a.adminURL)
		fmt.Fprintf(a.errs, "snapshot %s continues; to stop it, run: %s\n", id, cancel)
		return errReported
	case err != nil:
		return err
	case a.json:
		err = a.printJSON(struct {
			admin.SnapshotResult
			operator.Target
		}{result, target})
	case result.Canceled:
		a.printf("snapshot %s was canceled after %d rows", id, result.Rows)
	default:
		a.printf("snapshot %s finished in %v (rows: %d, tables: %d)", id, time.Since(begin).Round(time.Second/10), result.Rows, result.Tables)
	}
	if err == nil && result.Canceled {
		return errReported
	}
	if err == nil && result.Tables == 0 {
		return errcode.CLIUsage.New("the snapshot matched no table").WithFix("correct --tables, or list the tables with: binlogmq check --verbose")
	}
	return err
}

// snapshotBar redraws progress in place on a terminal, and appends it elsewhere.
type snapshotBar struct {
	out io.Writer
	id  string

	drawn   int // lines to erase
	printed time.Time
	notice  string // the last error or warning shown
}

func (b *snapshotBar) erase() {
	if b.drawn > 0 {
		fmt.Fprintf(b.out, "\r\x1b[%dA\x1b[J", b.drawn)
		b.drawn = 0
	}
}

func (b *snapshotBar) update(s *admin.Snapshot) {
	b.erase()
	if notice := cmp.Or(s.Error, s.Warning); notice != "" && notice != b.notice {
		b.notice = notice
		fmt.Fprintln(b.out, withoutControls(notice))
	}
	width := 0
	if f, ok := b.out.(*os.File); ok {
		width, _, _ = term.GetSize(int(f.Fd())) // not positive unless it is a terminal
	}
	if width <= 0 && time.Since(b.printed) < snapshotBarInterval {
		return
	}
	b.printed = time.Now()
	for _, line := range b.lines(s) {
		text := []rune(withoutControls(line))
		if width > 0 {
			text = text[:min(len(text), width-1)]
			b.drawn++
		}
		fmt.Fprintln(b.out, string(text))
	}
}

func (b *snapshotBar) lines(s *admin.Snapshot) []string {
	switch ahead := slices.IndexFunc(s.Queue, func(q admin.SnapshotOrder) bool { return q.ID == b.id }); {
	case ahead < 0:
		return []string{percentBar(100) + " all rows read; waiting for " + cmp.Or(s.Waits, "acknowledgments")}
	case ahead > 0:
		return []string{fmt.Sprintf("queued at position %d; running: %s", ahead+1, s.Queue[0].ID)}
	case s.Tables == 0:
		return []string{"starting; if this takes long, run: binlogmq status"}
	}
	line := func(name string, rows, estimate, secondsLeft int64) string {
		return percentBar(min(99, 100*rows/max(1, estimate))) + " " + name + ": " + snapshotRows(rows, estimate, secondsLeft)
	}
	lines := []string{line(fmt.Sprintf("%d/%d tables", s.Done, s.Tables), s.Rows, s.EstimatedRows, s.SecondsLeft)}
	for _, t := range s.TableProgress {
		if t.State == "reading" && len(lines) <= snapshotBarTables {
			lines = append(lines, line(t.Table, t.Rows, t.EstimatedRows, t.SecondsLeft))
		}
	}
	if s.State == "waiting" && s.Waits != "" {
		lines = append(lines, "waiting for "+s.Waits)
	}
	return lines
}

func percentBar(percent int64) string {
	filled := int(max(0, percent)) * snapshotBarWidth / 100
	return fmt.Sprintf("[%s%s] %3d%%", strings.Repeat("#", filled), strings.Repeat("-", snapshotBarWidth-filled), percent)
}

func snapshotRows(rows, estimate, secondsLeft int64) string {
	text := fmt.Sprintf("%d rows", rows)
	if estimate > rows {
		text = fmt.Sprintf("%d of ~%d rows", rows, estimate)
	}
	if secondsLeft > 0 {
		text += fmt.Sprintf(", %v left", time.Duration(secondsLeft)*time.Second)
	}
	return text
}
