// Turns the report of /api/status into elements.

import { chart } from "./chart.js";
import { h } from "./dom.js";
import { eventsView } from "./events.js";
import { bytes, count, duration, secondsBetween } from "./format.js";
import { problemsView } from "./problems.js";
import { controllableSinks, destinationFailed, hasProblem, isPaused, needsOperator, seriesKey, sinkFailed, sinksOf, tablesOf } from "./report.js";
import { tablesView } from "./tables.js";
import { button, pill } from "./widgets.js";

const kinds = { kafka: "Kafka", pulsar: "Pulsar", file: "File", canal: "Canal client", embedded: "Embedded client" };
const shownTables = 6;
const shownRequests = 5;
const snapshotReasons = { start: "first start", on_lost_position: "lost position", ordered: "requested", repair: "repair" };

const sinkColor = (index) => `color-${index % 6}`;
const fact = (label, value) => h("div.fact", h("span.muted", label), h("strong", value));
const bar = (label, value, max) => h("progress", { value, max: Math.max(max, value) || 1, "aria-label": label });

export function processView({ report }) {
  const waiting = report.destinations.flatMap(sinksOf).flatMap(tablesOf).filter(needsOperator).length;
  return [
    report.destinations.some(hasProblem) ? pill("bad", "Needs attention") : pill("good", "Healthy"),
    waiting > 0 && pill("warn", waiting === 1 ? "1 table needs attention" : `${count(waiting)} tables need attention`),
    report.read_only && pill("neutral", "Read-only"),
    h("span.muted", [report.deployment, report.version, `up ${duration(secondsBetween(report.started, report.time))}`].filter(Boolean).join(" · ")),
  ];
}

export function pageView(model) {
  return [summary(model.report), model.report.destinations.map((d) => destination(model, d)), eventsView(model)];
}

function summary(report) {
  const owned = report.destinations.filter((d) => d.owner);
  const slowest = owned.filter((d) => d.lag_known || d.lag_seconds).sort((a, b) => b.lag_seconds - a.lag_seconds)[0];
  const left = (d) => (d.retention.forever ? Number.MAX_VALUE : d.retention.seconds_left);
  const tightest = owned.filter((d) => d.retention).sort((a, b) => left(a) - left(b))[0];
  const total = (field) => count(owned.reduce((sum, d) => sum + d[field], 0));
  const tile = (label, value, note) => h("div.card.tile", h("h3", label), h("strong", value), h("span.muted", note));
  return h("div.tiles",
    tile("Rows read per second", total("rows_per_second"), `${total("rows")} in total`),
    tile("Highest lag", slowest ? duration(slowest.lag_seconds) : "unknown", slowest?.name),
    tile("Binlog time left", retention(tightest?.retention), tightest && `for ${tightest.name}/${tightest.retention.needed_by}`),
    nodes(report));
}

function nodes(report) {
  const owned = new Map([[report.node, []]]);
  for (const d of report.destinations) {
    const node = d.owner_node ?? "No owner";
    owned.set(node, [...(owned.get(node) ?? []), d]);
  }
  return h("div.card.tile.nodes", h("h3", "Owners"), [...owned].map(([node, destinations]) => h("div",
    h("b", node), node === report.node && h("span.muted", "this node"),
    destinations.map((d) => h(hasProblem(d) ? "a.chip.bad" : "a.chip", { href: `#destination-${d.name}` }, d.name)))));
}

function retention(r) {
  if (!r) return "unknown";
  if (r.forever) return "no limit";
  if (r.seconds_left >= 6 * 3600) return duration(r.seconds_left);
  return h("span.bad", r.purged ? "purged" : duration(r.seconds_left));
}

function destination(model, d) {
  const sinks = d.owner ? controllableSinks(d) : [];
  return h("article.card.destination", { id: `destination-${d.name}` },
    h("header", h("h2", d.name), destinationPill(d), h("span.muted", d.owner_node && `on ${d.owner_node}`),
      h("div.actions",
        destinationFailed(d) && button(model, "Retry", "retry", d),
        sinks.some(isPaused) && button(model, "Resume all", "resume", d),
        !sinks.every(isPaused) && button(model, "Pause all", "pause", d),
        d.owner && button(model, "Snapshot…", "snapshot", d))),
    problemsView(model, d),
    d.state === "standby"
      ? h("p.panel.muted", `This node is standing by for ${d.source}. The owner's dashboard shows the pipeline.`)
      : [flow(model, d), sinksOf(d).map((s) => tablesView(model, d, s)), trends(model, d), snapshot(model, d)]);
}

function destinationPill(d) {
  if (d.error) return pill("bad", destinationFailed(d) ? "Failed" : "Failing");
  const sinks = (n) => (n === 1 ? "1 sink" : `${n} sinks`);
  const failing = sinksOf(d).filter((s) => s.error);
  if (failing.some(sinkFailed)) return pill("bad", `${sinks(failing.filter(sinkFailed).length)} failed`);
  if (failing.length) return pill("bad", `${sinks(failing.length)} retrying`);
  if (d.retention?.purged) return pill("bad", "Binlog purged");
  if (d.snapshot?.error) return pill("bad", "Snapshot failing");
  if (isPaused(d)) return pill("warn", "Paused");
  if (d.phase !== "running") return pill("neutral", d.phase);
  if (d.connected) return pill("good", "Streaming");
  return pill("neutral", d.state === "waiting" ? "Waiting for a client" : "Connecting");
}

function flow(model, d) {
  return h("div.flow",
    h("div.stage.source",
      h("h3", "Source"), h("b", d.source), h("code.muted", { title: d.position }, d.position.split(" ")[0]),
      h("div.facts",
        fact("Rows/s", count(d.rows_per_second)), fact("Unread", d.lag_known ? bytes(d.lag_bytes) : "unknown"), fact("Binlog left", retention(d.retention)))),
    h("div.stage.buffer",
      h("h3", "Buffer"), bar("Buffer use", d.ring_bytes, d.ring_bytes_limit), h("span.muted", `${bytes(d.ring_bytes)} of ${bytes(d.ring_bytes_limit)}`)),
    h("ul.sinks", sinksOf(d).map((s, i) => h("li", sink(model, d, s, i))), !sinksOf(d).length && h("li", h("div.stage.muted", "No subscribers"))));
}

function sink(model, d, s, index) {
  const [label, action] = isPaused(s) ? ["Resume", "resume"] : sinkFailed(s) ? ["Retry", "retry"] : ["Pause", "pause"];
  return h("div.stage.sink",
    h("div.fact.name", h("span.muted", kinds[s.kind]), h("b", h(`i.swatch.${sinkColor(index)}`), s.name)),
    sinkPill(model.report, s),
    fact("Rows/s", count(s.rows_per_second)), fact("Lag", duration(s.lag_seconds)), fact("In flight", count(s.in_flight_messages)),
    d.owner && controllableSinks(d).includes(s) && button(model, label, action, d, s));
}

function sinkPill(report, s) {
  if (s.error) return pill("bad", sinkFailed(s) ? "Failed" : "Retrying");
  if (isPaused(s)) return pill("warn", `Paused ${duration(Math.floor(secondsBetween(s.paused_since, report.time)))}`);
  if (s.replaying) return pill("warn", "Replaying");
  if (s.throttled) return pill("warn", "Throttled");
  if (s.catching_up) return pill("warn", "Catching up");
  return pill({ running: "good", connected: "good", rewinding: "warn" }[s.state] ?? "neutral", s.state);
}

function trends(model, d) {
  const line = (name, color, sink) => ({ name, color, samples: model.history.get(seriesKey(d.name, sink)) ?? [] });
  const sinks = sinksOf(d).map((s, i) => line(s.name, sinkColor(i), s.name));
  const now = Date.parse(model.report.time);
  return h("div.trends",
    chart("Rows per second", [line("source", "color-source"), ...sinks], "rows_per_second", count, now),
    chart("Lag", [line("overall", "color-source"), ...sinks], "lag_seconds", duration, now),
    busiest((d.busiest_tables ?? []).slice(0, shownTables)));
}

function busiest(tables) {
  const [field, unit] = tables[0]?.rows_per_second ? ["rows_per_second", "/s"] : ["rows", " rows"];
  return h("section.panel.busiest", h("h3", "Busiest tables"),
    tables.map((t) => tableRow(t.name, t[field], tables[0][field], count(t[field]) + unit)),
    !tables.length && h("p.muted", "No changes published yet."));
}

function tableRow(name, value, max, text) {
  return h("div.table-row", h("span.name", name), bar(name, value, max), h("span.muted", text));
}

function snapshot(model, d) {
  const s = d.snapshot;
  if (!s?.queue.length) return null;
  const order = ["failing", "reading", "pending", "done"];
  const tables = [...(s.table_progress ?? [])].sort((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
  const progress = (p) => count(p.rows) + (p.estimated_rows > p.rows && p.state !== "done" ? ` of about ${count(p.estimated_rows)}` : "") + " rows";
  const notes = [
    `${s.tables_done} of ${s.tables} tables`, progress(s), s.seconds_left && `about ${duration(s.seconds_left)} left`,
    s.state === "waiting" && s.waits_for && `waiting for ${s.waits_for}`,
  ];
  return h("section.panel.snapshot",
    h("header", h("h3", "Snapshot"), h("span", notes.filter(Boolean).join(" · ")), h("div.actions", button(model, "Cancel snapshot", "cancel", d))),
    snapshotRequest(s.queue[0]),
    s.estimated_rows ? bar("Snapshot", s.rows, s.estimated_rows) : bar("Snapshot", s.tables_done, s.tables),
    h("div.snapshot-tables", tables.slice(0, shownTables).map((t) => (t.state === "done"
      ? tableRow(t.table, 1, 1, `done, ${progress(t)}`)
      : tableRow(t.table, t.rows, t.estimated_rows ?? 0, t.state === "reading" ? progress(t) : t.state)))),
    s.queue.length > 1 && h("div.queue", h("h3", `${s.queue.length - 1} more queued`), s.queue.slice(1, 1 + shownRequests).map(snapshotRequest)));
}

function snapshotRequest({ id, sinks, tables, reason }) {
  const detail = (label, value) => value && h("span", h("span.muted", `${label} `), value);
  return h("p.request", h("code", id),
    detail("For", sinks?.join(", ") || "all sinks and clients"), detail("Reason", snapshotReasons[reason] ?? reason), detail("Tables", tables?.join(", ")));
}
