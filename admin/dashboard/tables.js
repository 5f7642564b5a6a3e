// Shows whether the topics of a sink equal their tables, or why not.

import { h } from "./dom.js";
import { duration, secondsBetween } from "./format.js";
import { differs, tablesOf } from "./report.js";
import { button, pill } from "./widgets.js";

const shownTables = 10;
const tones = { needs_approval: "warn", cannot_converge: "bad", repairing: "neutral", unchecked: "neutral", equal: "good" };
const byUrgency = Object.keys(tones);
const buttonLabels = { delete: "Approve…", adopt: "Adopt…" };
const adoptWarning = "Adopting deletes keys that another producer wrote. Use it only if that producer is gone for good.";

const stateName = (state) => state.replaceAll("_", " ");
const exact = (n = 0) => n.toLocaleString("en");

/** Returns the pattern that selects only this table, or null if its name is ambiguous. */
export function patternOf(table) {
  return /^[^.*]+\.[^.*]+$/.test(table) ? table.replace(/[\\?! ]/g, "\\$&") : null;
}

export function tablesView(model, d, sink) {
  const tables = tablesOf(sink);
  if (!tables.length) return null;
  const groups = byUrgency.map((state) => tables.filter((t) => t.state === state)).filter((group) => group.length);
  const notable = groups.flat().filter((t) => differs(t) || t.absent_rows || t.other_producer_keys);
  return h("section.panel.table-states",
    h("header", h("h3", `Tables of sink ${sink.name}`),
      [...groups].reverse().map((group) => pill(tones[group[0].state], `${exact(group.length)} ${stateName(group[0].state)}`))),
    notable.slice(0, shownTables).map((t) => tableView(model, d, sink, t)),
    notable.length > shownTables && h("p.muted", `And ${exact(notable.length - shownTables)} more; see binlogmq recover, or binlogmq status --json.`));
}

function tableView(model, d, sink, t) {
  const age = differs(t) && t.since && duration(Math.floor(secondsBetween(t.since, model.report.time)));
  const offered = t.choice && patternOf(t.table) && !model.report.read_only;
  return h("div.table-state",
    h("div.explanation",
      h("header", h("b", t.table), pill(tones[t.state], stateName(t.state)), h("span.muted", [age, t.topic && `topic ${t.topic}`].filter(Boolean).join(" · "))),
      h("p", details(t)),
      t.choice === "adopt" && h("p.warn", adoptWarning),
      t.fix && (t.choice ? h("code.command", t.fix) : h("p", h("b", "Fix: "), t.fix))),
    offered && button(model, buttonLabels[t.choice], "approve", d, sink, {
      "data-table": t.table, "data-choice": t.choice, "aria-label": `Apply ${t.choice}: ${t.table}`,
    }));
}

function details(t) {
  return [
    t.reason,
    t.deletes_waiting && `deletes waiting for approval: ${exact(t.deletes_waiting)}`,
    t.absent_rows && `rows without a message: ${exact(t.absent_rows)}`,
    t.other_producer_keys && `other producers' keys: ${exact(t.other_producer_keys)}`,
  ].filter(Boolean).join("; ");
}

/** Returns the content of the dialog that confirms a table's choice. */
export function approvalView({ destination, sink }, t) {
  return [
    h("h2", { id: "confirm-title" }, `Apply ${t.choice} to ${t.table} in ${destination}/${sink}?`),
    h("p.muted", details(t)),
    t.choice === "adopt"
      ? [h("p", h("b", `Deletes ${exact(t.adoptable_keys)} of ${exact(t.other_producer_keys)} keys.`)), h("p.warn", adoptWarning)]
      : h("p", "The topic will be made equal to the table. Check first that the source is right."),
  ];
}
