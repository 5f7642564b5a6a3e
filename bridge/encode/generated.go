package encode

import (
	"errors"
	"fmt"
	"slices"

	"github.com/binlogmq/binlogmq/bridge/transform"
	"github.com/binlogmq/binlogmq/event"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
	"github.com/binlogmq/binlogmq/internal/value/generated"
)

// hasColumn reports whether a bitmap of columns has column i.
func hasColumn(bitmap []byte, i int) bool { return i/8 < len(bitmap) && bitmap[i/8]&(1<<(i%8)) != 0 }

// mayBeGenerated reports whether a server that omits generated columns has left column i out of the before image.
func mayBeGenerated(e *event.Event, i int) bool {
	return e.Table.ServerVersion >= generated.OmittedSince && len(e.Images.Before) > 0 && !hasColumn(e.Images.Before, i)
}

// isNeverLogged reports whether column i, which an event lacks, is one that binlog_row_image=FULL may lack too.
func isNeverLogged(e *event.Event, i int) bool {
	return e.Table.Columns[i].Virtual != event.VirtualNone || isGenerated(e, i)
}

// isGenerated is mayBeGenerated if no binlog_row_image explains the gap. The lineage does not
// know every STORED column, but a MINIMAL before image has only the key, and one of NOBLOB has no blobs.
func isGenerated(e *event.Event, i int) bool {
	if !mayBeGenerated(e, i) {
		return false
	}
	columns := e.Table.Columns
	if columns[i].Virtual != event.VirtualNone || transform.IsGenerated(e.Table, columns[i].Name) {
		return true
	}
	for other := range columns {
		rulesOutMinimal := hasColumn(e.Images.Before, other) && !slices.Contains(e.Table.WithUniqueKey().Key, other)
		if rulesOutMinimal && (!isBlob(&columns[i]) || isBlob(&columns[other])) {
			return true
		}
	}
	return false
}

func isBlob(c *event.Column) bool {
	return c.Class == event.ClassText || c.Class == event.ClassBlob || c.Class == event.ClassGeometry
}

// explainGenerated corrects a stop that advises binlog_row_image for a generated column.
func explainGenerated(err error, e *event.Event) {
	stop, _ := errors.AsType[*StopError](err)
	missing, _ := errors.AsType[*generated.MissingError](err)
	if stop == nil || missing == nil {
		return
	}
	for i := range e.Table.Columns {
		if e.Table.Columns[i].Name != missing.Column || !isGenerated(e, i) {
			continue
		}
		stop.Code = errcode.Of(stop)
		stop.Err = fmt.Errorf("column %q is not in the row image: %s", missing.Column, generated.Cause)
		stop.Fix = generated.Exclude
		if missing.Alternative != "" {
			stop.Fix += "; if a key or rule needs the value, " + missing.Alternative
		}
		return
	}
}
