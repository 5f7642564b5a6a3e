package recovery

import (
	"slices"

	"github.com/binlogmq/binlogmq/control/state"
	"github.com/binlogmq/binlogmq/internal/lib/errcode"
)

// Recommendation is the one action that an error, recover and the dashboard advise.
type Recommendation struct {
	Choice   string // "" for an edit of the configuration
	Fallback bool   // it applies if the error's own fix is impossible, not after that fix
}

// Recommend picks one of a failure's choices, or an edit. It prefers what loses nothing,
// but never what must fail again. Of the rest, it prefers what makes topics converge.
func Recommend(f state.Failure, choices []Choice) Recommendation {
	firstOf := func(fallback bool, names ...string) Recommendation {
		for _, name := range names {
			if name != f.Tried && slices.ContainsFunc(choices, func(c Choice) bool { return c.Name == name && !c.Unadvised }) {
				return Recommendation{name, fallback}
			}
		}
		return Recommendation{Choice: Retry}
	}
	if i := slices.IndexFunc(choices, func(c Choice) bool { return c.Preferred && c.Name != f.Tried }); i >= 0 {
		return Recommendation{Choice: choices[i].Name}
	}
	switch kind := f.Code.Kind(); {
	case f.Code.Has(errcode.NeedsEdit), f.Cure == errcode.Edit:
		return Recommendation{}
	case f.Code == errcode.EngineReplayIncomplete, f.Cure == errcode.Grant:
		return Recommendation{Choice: Retry}
	case f.Code == errcode.SchemaMismatch:
		return firstOf(false, ReloadSchema, Skip, Snapshot)
	case f.Code.Has(errcode.NeverReadable), kind == errcode.KindPurge:
		return firstOf(false, Skip, Snapshot, CancelRewind)
	case f.Code == errcode.SinkIdentityConflict, f.Code == errcode.PulsarDeliveryUnknown: // their fix alone does not end the stop
		return firstOf(false, Reconciled, Reset)
	case kind == errcode.KindEpoch:
		return firstOf(true, Reconciled, Reset, Snapshot)
	case f.Code.Has(errcode.RarelyReadable), kind != errcode.KindContent && kind != errcode.KindExternal && kind != errcode.KindConflict:
		return firstOf(true, TakeOver, Continue, Skip, Discard, ReloadSchema, Snapshot, CancelRewind)
	}
	return Recommendation{Choice: Retry}
}

// Action describes the recommendation, to follow "Then" or "Otherwise".
func (r Recommendation) Action() string {
	return map[string]string{
		"":           "apply the edit",
		Retry:        "try again",
		TakeOver:     "continue from that saved position",
		Reconciled:   "continue, and omit the changes that the topics already hold",
		Reset:        "continue, and accept that some messages may repeat",
		ReloadSchema: "read the table definitions from the source again",
		Continue:     "continue on the new server, without the changes that only one server has",
		FromEarliest: "continue on the new server, without its own purged transactions",
		Skip:         "skip the transaction",
		Snapshot:     "skip to the end of the binlog, and publish all rows again",
		CancelRewind: "end the rewind",
		Discard:      "discard the corrupt record",
	}[r.Choice]
}
