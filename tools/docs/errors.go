package main

import "github.com/binlogmq/binlogmq/internal/lib/errcode"

func errorsPage() (string, error) {
	sections := map[string][]errcode.Entry{}
	for _, entry := range errcode.All() {
		name := errorSection(entry.Code)
		sections[name] = append(sections[name], entry)
	}
	return renderPage("errors", sections)
}

// errorSection names the part of the page that has a code, and the fix that its kind shares.
// The traits divide KindContent, which has half of all codes.
func errorSection(code errcode.Code) string {
	switch code.Kind() {
	case errcode.KindExternal:
		return "external"
	case errcode.KindConflict:
		return "conflict"
	case errcode.KindEpoch:
		return "reset"
	case errcode.KindPurge:
		return "purge"
	case errcode.KindOtherBinlog:
		return "otherBinlog"
	case errcode.KindNoCursor:
		return "noPosition"
	case errcode.KindSchemaHistory, errcode.KindSnapshotState, errcode.KindOtherState:
		return "corrupt"
	}
	switch {
	case code.Has(errcode.NeverReadable | errcode.RarelyReadable):
		return "unreadable"
	case code.Has(errcode.NeedsEdit):
		return "edit"
	}
	return "other"
}
