// Turns the report of /api/status into elements.

import { chart } from "./chart.js";
import { h } from "./dom.js";
import { bytes, count, counted, duration, secondsBetween } from "./format.js";
import { mirrorView, waitingView } from "./mirrors.js";
import { notesView } from "./notes.js";
import { incidentView } from "./problems.js";
import { controllableSinks, destinationFailed, destinationStopped, failingNodes, hasProblem, isControllable, isCovered, isPaused, retentionOf, seriesKey, sinkFailed, sinksOf, sinkStopped, waitingTables } from "./report.js";
import { isUnreadable } from "./stops.js";
import { bar, button, pill, problem } from "./widgets.js";

const kinds = { kafka: "Kafka", pulsar: "Pulsar", file: "File", canal: "Canal client", embedded: "Embedded client" };
const shownTables = 6;
const shownRequests = 5;
const settleSeconds = 5; // after an error, because a retry that must fail seems to work at first
const snapshotReasons = { start: "first start", on_lost_position: "lost position", ordered: "requested", repair: "repair" };

const sinkColor = (index) => `color-${index % 6}`;
const detail = (label, value) => value && h("span", h("span.muted", `${label} `), value);
const fact = (label, value) => h("div.fact", h("span.muted", label), h("strong", value));

export function processView(model) {
  const { report } = model;
  const waiting = report.destinations.flatMap(sinksOf).reduce((sum, s) => sum + waitingTables(s), 0);
  const unhealthy = report.destinations.some(hasProblem) || failingNodes(report).length > 0;
  const unchecked = report.destinations.filter((d) => d.state === "standby").length;
  return [
    unhealthy ? pill("bad", "Needs attention") : flowPill(report, waiting),
    unchecked > 0 && pill("neutral", `${counted(unchecked, "pipeline")} not checked`),
    waiting > 0 && pill("warn", waiting === 1 ? "1 table needs attention" : `${count(waiting)} tables need attention`),
    report.read_only && pill("neutral", "Read-only"),
    h("span.muted", [report.deployment, report.version, `up ${duration(secondsBetween(report.started, report.time))}`].filter(Boolean).join(" · ")),
    button(model, "Reload configuration…", "reload", { name: "" }, null, { id: "reload", "aria-label": false }),
  ];
}

/** Is green only while all destinations stream. Otherwise it has the most urgent of their states. */
function flowPill(report, waiting) {
  const states = report.destinations.filter((d) => d.state !== "standby").map((d) => stateOf(report, d));
  const state = states.find(([tone]) => tone === "warn") ?? states.find(([tone]) => tone !== "good");
  return state ? pill(...state) : !waiting && pill("good", "Healthy");
}

export function pageView(model, incidents) {
  const { destinations } = model.report;
  return [
    h("section.stack", { id: "incidents", "aria-label": "Incidents" }, nodeProblems(model.report),
      incidents.map((faults) => incidentView(model, faults)), destinations.map((d) => sinksOf(d).map((s) => waitingView(model, d, s)))),
    summary(model.report), destinations.map((d) => destination(model, d)),
  ];
}

/** Returns {seconds, note}, or null if the lag is unknown. */
function lagOf(report, d) {
  // A source that does not answer may have changes from any time since it last did.
  const silence = d.error && !d.connected && !destinationFailed(d) && d.since ? Math.floor(secondsBetween(d.since, report.time)) : 0;
  if (silence > d.lag_seconds) return { seconds: silence, note: `${d.name}, since it disconnected` };
  return !d.lag_unknown && (d.lag_known || d.lag_seconds) ? { seconds: d.lag_seconds, note: d.name } : null;
}

function summary(report) {
  const covered = report.destinations.filter((d) => isCovered(report, d));
  const [lag] = covered.map((d) => lagOf(report, d)).filter(Boolean).sort((a, b) => b.seconds - a.seconds);
  const unknown = covered.filter((d) => !lagOf(report, d)).map((d) => d.name);
  const left = (d) => (retentionOf(d).forever ? Number.MAX_VALUE : retentionOf(d).seconds_left);
  const [tightest] = covered.filter(retentionOf).sort((a, b) => left(a) - left(b));
  const total = (field) => covered.reduce((sum, d) => sum + (d[field] ?? 0), 0);
  const tile = (label, value, note) => h("div.card.tile", h("h3", label), h("strong", value), h("span.muted", note));
  return h("div.tiles",
    tile("Rows read per second", count(total("rows_per_second")), `${count(total("rows") + total("earlier_rows"))} in total`),
    tile("Highest lag", lag ? duration(lag.seconds) : "unknown", lag && unknown.length ? `${lag.note}; unknown for ${unknown.join(", ")}` : lag?.note),
    tile("Binlog time left", retention(tightest && retentionOf(tightest)),
      tightest && `${tightest.retention ? "for" : "estimated for"} ${tightest.name}/${retentionOf(tightest).needed_by}`),
    nodes(report));
}

function nodes(report) {
  const owned = new Map((report.nodes ?? [{ name: report.node }]).map((node) => [node.name, []]));
  for (const d of report.destinations) {
    const node = isCovered(report, d) ? d.reported_by ?? report.node : d.owner_node ?? "No owner";
    owned.set(node, [...(owned.get(node) ?? []), d]);
  }
  const alone = report.nodes?.filter((node) => !node.error).length === 1;
  return h("div.card.tile.nodes", h("h3", "Owners"), [...owned].map(([node, destinations]) => h("div",
    h("b", node), node === report.node && h("span.muted", "this node"), report.nodes?.filter((n) => n.name === node).map(nodePill),
    destinations.map((d) => h(hasProblem(d) ? "a.chip.bad" : "a.chip", { href: `#destination-${d.name}` }, d.name)))),
    alone && h("div", pill("warn", "No standby")));
}

function nodePill(node) {
  if (node.error) return pill("bad", node.version ? "Failing" : "No answer");
  if (node.warning) return h("span.pill.warn", { title: node.warning }, "Cannot take over");
  return !node.url && pill("neutral", "Not checked");
}

/** Shows the errors of nodes that no destination has as an incident. */
function nodeProblems(report) {
  return failingNodes(report).filter((node) => !report.destinations.some((d) => d.error === node.error))
    .map((node) => problem("bad", `Node ${node.name}`, node.error));
}

function retention(r) {
  if (!r) return "unknown";
  if (r.forever) return "no limit";
  if (r.seconds_left >= 6 * 3600) return duration(r.seconds_left);
  return h("span.bad", r.purged ? "purged" : duration(r.seconds_left));
}

function destination(model, d) {
  const sinks = isControllable(d) ? controllableSinks(d) : [];
  return h("article.card.destination", { id: `destination-${d.name}` },
    h("header", h("h2", d.name), pill(...stateOf(model.report, d)), h("span.muted", d.owner_node && `on ${d.owner_node}`),
      h("div.actions",
        destinationFailed(d) && retryCanHelp(model, d) && button(model, "Retry", "retry", d),
        sinks.some(isPaused) && button(model, "Resume all", "resume", d),
        !sinks.every(isPaused) && button(model, "Pause all", "pause", d),
        isControllable(d) && button(model, "Snapshot…", "snapshot", d))),
    notesView(model, d),
    d.state === "standby"
      ? h("p.panel.muted", `This node is standing by for ${d.source}. The owner's dashboard shows the pipeline.`)
      : [flow(model, d), sinksOf(d).map((s) => mirrorView(d, s)), trends(model, d), unconfirmedSnapshots(d.snapshot), snapshot(model, d)]);
}

function retryCanHelp(model, d, s) {
  const stops = model.stops.of(d.name).stops.filter((stop) => !s || !stop.sink || stop.sink === s.name);
  return !stops.length || !stops.every(isUnreadable);
}

/** Returns the tone and the text of a destination's badge. */
function stateOf(report, d) {
  if (d.error) return ["bad", destinationStopped(d) ? "Stopped" : "Retrying"];
  const failing = sinksOf(d).filter((s) => s.error);
  const paused = sinksOf(d).filter(isPaused);
  if (failing.some(sinkStopped)) return ["bad", `${counted(failing.filter(sinkStopped).length, "sink")} stopped`];
  if (failing.length) return ["bad", `${counted(failing.length, "sink")} retrying`];
  if (d.retention?.purged) return ["bad", "Binlog purged"];
  if (d.snapshot?.error) return ["bad", "Snapshot failing"];
  if (isPaused(d)) return ["warn", "Paused"];
  if (paused.length) return ["warn", `${counted(paused.length, "sink")} paused`];
  if (d.commit_wait) return ["warn", "Waiting for a commit"];
  if (d.scan) return ["warn", "Scanning the binlog"];
  if (d.phase !== "running") return ["neutral", d.phase];
  if (!d.connected && d.state === "waiting") return ["neutral", "Waiting for a client"];
  const justFailed = ({ last_error: last }) => last?.time && secondsBetween(last.time, report.time) < settleSeconds;
  const delivers = (s) => ["running", "connected", "rewinding"].includes(s.state) && !justFailed(s);
  return d.connected && !justFailed(d) && sinksOf(d).every(delivers) ? ["good", "Streaming"] : ["neutral", "Connecting"];
}

function scanText(scan) {
  const parts = [`Scanning for ${scan.purpose}`];
  if (scan.file) parts.push(`at ${scan.file}:${scan.offset}`);
  if (scan.end_file) parts.push(`ends at ${scan.end_file}:${scan.end_offset}`);
  return parts.join("; ");
}

function flow(model, d) {
  return h("div.flow",
    h("div.stage.source",
      h("h3", "Source"), h("b", d.source), h("code.muted", { title: d.position }, d.position.split(" ")[0]),
      d.scan && h("span.muted.scan", scanText(d.scan)),
      d.commit_wait && h("span.muted.scan", d.commit_wait),
      h("div.facts",
        fact("Rows/s", count(d.rows_per_second)), fact("Unread", d.lag_known ? bytes(d.lag_bytes) : "unknown"), fact("Binlog left", retention(retentionOf(d))))),
    h("div.stage.buffer",
      h("h3", "Buffer"), bar("Buffer use", d.ring_bytes, d.ring_bytes_limit), h("span.muted", `${bytes(d.ring_bytes)} of ${bytes(d.ring_bytes_limit)}`)),
    h("ul.sinks", sinksOf(d).map((s, i) => h("li", sink(model, d, s, i))), !sinksOf(d).length && h("li", h("div.stage.muted", "No subscribers"))));
}

function sink(model, d, s, index) {
  const [label, action] = isPaused(s) ? ["Resume", "resume"] : sinkFailed(s) && retryCanHelp(model, d, s) ? ["Retry", "retry"] : ["Pause", "pause"];
  return h("div.stage.sink",
    h("div.fact.name", h("span.muted", kinds[s.kind]), h("b", h(`i.swatch.${sinkColor(index)}`), s.name)),
    sinkPill(model.report, s),
    fact("Rows/s", count(s.rows_per_second)), fact("Lag", s.lag_unknown ? "unknown" : duration(s.lag_seconds)), fact("In flight", count(s.in_flight_messages)),
    isControllable(d) && controllableSinks(d).includes(s) && button(model, label, action, d, s));
}

function sinkPill(report, s) {
  if (s.error) return pill("bad", sinkStopped(s) ? "Stopped" : "Retrying");
  if (isPaused(s)) return pill("warn", `Paused ${duration(Math.floor(secondsBetween(s.paused_since, report.time)))}`);
  if (s.replaying) return pill("warn", "Replaying");
  if (s.throttled) return pill("warn", "Throttled");
  if (s.catching_up) return pill("warn", "Catching up");
  return pill({ running: "good", connected: "good", rewinding: "warn" }[s.state] ?? "neutral", s.state);
}

function trends(model, d) {
  const line = (name, color, sink) => ({ name, color, samples: model.history.get(seriesKey(d.name, sink)) ?? [] });
  const sinks = sinksOf(d).map((s, i) => line(s.name, sinkColor(i), s.name));
  const withKnownLag = (series) => ({ ...series, samples: series.samples.filter((s) => !s.lag_unknown) });
  const now = Date.parse(model.report.time);
  return h("div.trends",
    chart("Rows per second", [line("source", "color-source"), ...sinks], "rows_per_second", count, now),
    chart("Lag", [line("overall", "color-source"), ...sinks].map(withKnownLag), "lag_seconds", duration, now),
    busiest((d.busiest_tables ?? []).slice(0, shownTables)));
}

function busiest(tables) {
  const [field, text] = tables[0]?.rows_per_second ? ["rows_per_second", (n) => `${count(n)}/s`] : ["rows", (n) => counted(n, "row")];
  return h("section.panel.busiest", h("h3", "Busiest tables"),
    tables.map((t) => tableRow(t.name, t[field], tables[0][field], text(t[field]))),
    !tables.length && h("p.muted", "No changes published since the pipeline last started."));
}

function tableRow(name, value, max, text) {
  return h("div.table-row", h("span.name", name), bar(name, value, max), h("span.muted", text));
}

/** Shows the snapshots that have been read, until their recipients have stored them. */
function unconfirmedSnapshots(s) {
  return s?.ended?.map((r) => h("section.panel.snapshot",
    h("header", h("h3", "Snapshot"), h("span", `${counted(r.rows, "row")} read · waiting for ${s.waits_for ?? "its sinks"}`)),
    h("p.request", h("code", r.id), detail("Tables", r.patterns?.join(", ")))));
}

function snapshot(model, d) {
  const s = d.snapshot;
  if (!s?.queue.length) return null;
  const tables = s.table_progress ?? [];
  const progress = (p) => (p.estimated_rows > p.rows && p.state !== "done" ? `${count(p.rows)} of about ${counted(p.estimated_rows, "row")}` : counted(p.rows, "row"));
  const notes = [
    `${s.tables_done} of ${s.tables} ${s.tables === 1 ? "table" : "tables"}`, progress(s), s.seconds_left && `about ${duration(s.seconds_left)} left`,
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
  return h("p.request", h("code", id),
    detail("For", sinks?.join(", ") || "all sinks and clients"), detail("Reason", snapshotReasons[reason] ?? reason), detail("Tables", tables?.join(", ")));
}
