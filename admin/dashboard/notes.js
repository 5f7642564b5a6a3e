// Shows what is worth knowing about a destination, but is no incident.

import { h } from "./dom.js";
import { ago, exact } from "./format.js";
import { fixView } from "./mirrors.js";
import { sinksOf } from "./report.js";
import { problem } from "./widgets.js";

export function notesView({ report }, d) {
  return h("div.problems",
    (d.rule_warnings ?? []).map(({ text }) => problem("warn", "Column rules", text)),
    (d.inherited_rules ?? []).map((text) => problem("warn", "Inherited rule", text)),
    d.snapshot?.warning && problem("warn", "Snapshot", d.snapshot.warning),
    sinksOf(d).map((s) => [
      s.holds_snapshot && problem("warn", `Sink ${s.name}`, `A snapshot cannot finish while this sink is ${s.state}.`),
      (s.warnings ?? []).map((text) => problem("warn", `Sink ${s.name}`, text)),
      (s.drift ?? []).filter((drift) => !drift.needs_approval).map((drift) => driftView(report, s, drift)),
      s.more_drift && problem("neutral", `Sink ${s.name}`, `${exact(s.more_drift)} more drift records; binlogmq recover lists all.`),
      s.checked && checkedView(report, s),
    ]));
}

function driftView(report, sink, { table, cause, detail, since, fix, automatic, outbox }) {
  const text = [`${cause} ${ago(report, since)}${detail ? `: ${detail}` : ""}`, automatic && "an automatic repair is queued"].filter(Boolean).join("; ");
  if (outbox) return problem("warn", `Sink ${sink.name} may have missed events of ${table}`, text, fixView({ fix }));
  const needless = automatic && fix?.startsWith("binlogmq verify");
  return problem("neutral", `Sink ${sink.name} may differ from ${table}`, text, !needless && fixView({ fix }));
}

function proofText(report, t) {
  if (!t.equal) return "never proven equal";
  if (t.problem) return `last equal ${ago(report, t.equal)}`;
  return `${t.repaired_rows + t.deleted_keys > 0 ? "equal, compared" : "equal"} ${ago(report, t.equal)}`;
}

function checkedView(report, sink) {
  const lines = sink.checked.toReversed().map((t) => [
    `${t.table}: ${proofText(report, t)}`,
    t.repaired_rows + t.deleted_keys > 0 && `rows republished: ${t.repaired_rows}, keys deleted: ${t.deleted_keys}`, t.problem,
  ].filter(Boolean).join("; "));
  return problem("neutral", `Sink ${sink.name}, latest comparisons`, lines.join("\n"));
}
