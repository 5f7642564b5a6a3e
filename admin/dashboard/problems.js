// Shows the problems of a destination, and the choices that end its stops.

import { h } from "./dom.js";
import { duration, secondsBetween } from "./format.js";
import { destinationFailed, differs, parseError, sinkFailed, sinksOf, tablesOf } from "./report.js";
import { button, pill, problem } from "./widgets.js";

const shownDrift = 5;
const shownChecked = 10;
const subjectOf = (sink) => (sink ? `Sink ${sink}` : "Destination");

export function problemsView(model, d) {
  const { stops, error, loading, expires } = model.stops.of(d.name);
  const stopsOf = (sink) => stops.filter((stop) => (stop.sink ?? "") === sink);
  // A stop repeats the report's error, and adds the choices.
  const unlessStopped = (subject, part, own) => !own.some((stop) => stop.code === parseError(part.error).code) && reported(model.report, subject, part, own.length > 0);
  const purged = d.retention?.purged && !d.error && !stopsOf(d.retention.needed_by).length && !sinksOf(d).some((s) => s.name === d.retention.needed_by && s.error);
  return h("div.problems",
    stops.map((stop) => stopView(model, d, stop)),
    unlessStopped("Destination", d, stopsOf("")),
    reported(model.report, "Snapshot", d.snapshot ?? {}),
    d.snapshot?.warning && problem("warn", "Snapshot", d.snapshot.warning),
    purged && problem("bad", subjectOf(d.retention.needed_by), "The source has purged a binlog that is still needed."),
    sinksOf(d).map((s) => [
      unlessStopped(subjectOf(s.name), s, stopsOf(s.name)),
      s.holds_snapshot && problem("warn", subjectOf(s.name), `A snapshot cannot finish while this sink is ${s.state}.`),
      (s.warnings ?? []).map((text) => problem("warn", subjectOf(s.name), text)),
      driftList(model.report, s),
      s.checked?.length > 0 && !tablesOf(s).length && checkedView(model.report, s),
    ]),
    error && problem("warn", "Cannot list the recovery choices", error),
    loading && !expires && (destinationFailed(d) || sinksOf(d).some(sinkFailed)) && h("p.muted", "Looking for recovery choices…"));
}

/** Shows the current error of a part of the report, or else a recent one. */
function reported(report, subject, { error, last_error: last }, stopped) {
  if (error) return problem("bad", subject, error);
  const age = last && secondsBetween(last.time, report.time);
  return !stopped && age < 3600 && problem("neutral", `${subject}, last error ${duration(age)} ago`, last.error.split("; fix: ")[0]);
}

/** Shows the drift records that no table state summarizes. */
function driftList(report, sink) {
  const summarized = new Set(tablesOf(sink).filter(differs).map((t) => t.table));
  const records = (sink.drift ?? []).filter((drift) => !summarized.has(drift.table));
  return [
    records.slice(0, shownDrift).map((drift) => driftView(report, sink, drift)),
    records.length > shownDrift && problem("neutral", subjectOf(sink.name), `${records.length - shownDrift} more drift records; binlogmq recover lists all.`),
  ];
}

function driftView(report, sink, { table, cause, detail, since, fix, automatic, deletes_waiting: waiting }) {
  const text = [`${cause} ${ago(report, since)}${detail ? `: ${detail}` : ""}`,
    waiting && `deletes waiting for approval: ${waiting}`, automatic && "an automatic repair is queued"].filter(Boolean).join("; ");
  return problem(waiting ? "warn" : "neutral", `Sink ${sink.name} may differ from ${table}`, text, fix && h("code.command", fix));
}

function checkedView(report, sink) {
  const lines = sink.checked.slice(-shownChecked).reverse().map((t) => [
    `${t.table}: ${t.equal ? `equal ${ago(report, t.equal)}` : "never proven equal"}`,
    t.repaired_rows + t.deleted_keys > 0 && `rows republished: ${t.repaired_rows}, keys deleted: ${t.deleted_keys}`, t.problem,
  ].filter(Boolean).join("; "));
  return problem("neutral", `Sink ${sink.name}, latest comparisons`, lines.join("\n"));
}

const ago = (report, time) => `${duration(Math.max(0, Math.floor(secondsBetween(time, report.time))))} ago`;

function stopView(model, d, stop) {
  const choices = stop.choices ?? [];
  const age = stop.since ? ` ${duration(Math.floor(secondsBetween(stop.since, model.report.time)))} ago` : "";
  const tag = stop.code && !parseError(stop.error).code ? `[${stop.code}] ` : "";
  const apply = (choice) => !model.report.read_only && button(model, "Apply…", "choose", d, stop.sink && { name: stop.sink }, {
    "data-stop": stop.id, "data-choice": choice.name, "aria-label": `Apply ${choice.name}: ${stop.sink ?? d.name}`,
  });
  return problem("bad.stop", `${subjectOf(stop.sink)} stopped${age}`, tag + stop.error,
    choices.length > 0 && [h("h3", "Choices, safest first"), h("ol.choices", choices.map((choice) => h("li", choiceView(choice), apply(choice))))]);
}

function choiceView(choice) {
  const costs = (choice.effects ?? []).flatMap((effect) => ["skips", "repeats", "deletes"].filter((verb) => effect[verb]).map((verb) => ({ ...effect, verb })));
  const verbs = [...new Set(costs.map((cost) => cost.verb))];
  const tone = (verb) => (verb === "repeats" ? "warn" : "bad");
  return h("div.choice",
    h("header", h("b", choice.name),
      choice.safe ? pill("good", "Safe") : verbs.length ? verbs.map((verb) => pill(tone(verb), verb)) : pill("warn", "Use with care")),
    h("p", choice.summary),
    costs.length > 0 && h("ul.effects", costs.map((cost) => h("li", h("b", cost.sink), " ", h(`span.${tone(cost.verb)}`, cost.verb), " ", cost[cost.verb]))),
    h("code.command", choice.command));
}

/** Returns the content of the dialog that confirms a choice. */
export function confirmationView(destination, stop, choice) {
  return [
    h("h2", { id: "confirm-title" }, `Apply ${choice.name} to ${stop.sink ? `${destination}/${stop.sink}` : destination}?`),
    h("p.muted", stop.code && [h("code", stop.code), " "], parseError(stop.error).text),
    choiceView(choice),
  ];
}
