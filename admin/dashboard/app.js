// Polls the admin API and handles the operator's actions.

import { get, pathOf, post, tokenKey } from "./api.js";
import { historySpan } from "./chart.js";
import { h, patch } from "./dom.js";
import { eventsView } from "./events.js";
import { duration } from "./format.js";
import { incidentsOf } from "./incidents.js";
import { approvalView } from "./mirrors.js";
import { asItem, parsePatterns, suggest } from "./patterns.js";
import { confirmationView, reloadView } from "./problems.js";
import { controllableSinks, destinationFailed, isPaused, seriesKey, sinkFailed, sinksOf, tablesOf } from "./report.js";
import { listStops, situation, StopCache } from "./stops.js";
import { TableList } from "./tables.js";
import { pageView, processView } from "./views.js";
import { problem } from "./widgets.js";

const pollInterval = 2000;
const doubleClickTime = 800;
const failureMaxAge = 30_000;
const keptLostEvents = 200;

const model = { report: null, history: null, events: [], allEvents: false, stops: new StopCache(render), busy: new Set() };
const byId = (id) => document.getElementById(id);
const snapshotForm = byId("snapshot").querySelector("form");
const tableList = new TableList(byId("tables"), model);
let timer;
let pressed; // the target under the pointer during a click
let polls = 0;
let answeredAt; // of the last poll that succeeded
let failure; // {at, circumstances} of the failed request that the toast shows

async function poll(refill = !model.history) {
  clearTimeout(timer);
  const current = ++polls;
  try {
    // In a cluster, each request waits for a silent node.
    const [series, report, events] = await Promise.all([refill && get("history"), get("status?brief=true"), get("events?brief=true")]);
    const history = refill ? new Map(series.map((s) => [seriesKey(s.destination, s.sink), s.samples])) : model.history;
    if (current !== polls) return;
    Object.assign(model, { report, events: withLostEvents(events, report), history: extend(history, report) });
    model.stops.update(report);
    tableList.refresh();
    byId("offline").hidden = byId("login").hidden = true;
    answeredAt = Date.now();
    if (failure && (failure.circumstances !== circumstances() || answeredAt - failure.at > failureMaxAge)) actions.dismiss();
  } catch (error) {
    if (current !== polls) return;
    if (error.status === 401) return askForToken();
    if (error.message.includes("ADMIN_TOKEN_REQUIRED")) return location.reload(); // the server explains it
    const age = model.report ? ` Its figures are ${duration(Math.round((Date.now() - answeredAt) / 1000))} old.` : "";
    byId("offline").textContent = `No answer from binlogmq (${error.message}). This page is out of date; retrying.${age}`;
    byId("offline").hidden = false;
  }
  if (!document.hidden) timer = setTimeout(poll, pollInterval);
  render();
}

/** Adds the known events of the nodes that no longer answer, because they may explain a takeover. */
function withLostEvents(events, { nodes }) {
  const answering = new Set([...events.map((e) => e.node), ...(nodes ?? []).filter((n) => n.version).map((n) => n.name)]);
  const lost = model.events.filter((e) => nodes && e.node && !answering.has(e.node)).slice(0, keptLostEvents);
  return lost.length ? [...events, ...lost].sort((a, b) => Date.parse(b.time) - Date.parse(a.time)) : events;
}

/** Summarizes what can make a request fail. */
const circumstances = () => JSON.stringify([byId("offline").hidden, model.report?.destinations.map((d) => [d.phase, situation(d)])]);

/** Returns the history of the report's sources and sinks, with one more sample. */
function extend(history, report) {
  const time = Date.parse(report.time);
  const next = new Map();
  const add = (key, { rows_per_second, lag_seconds, lag_unknown }) => {
    const recent = (history.get(key) ?? []).filter((s) => s.time > time - historySpan && s.time < time);
    next.set(key, [...recent, { time, rows_per_second, lag_seconds, lag_unknown }]);
  };
  for (const d of report.destinations) {
    add(seriesKey(d.name), d);
    d.sinks?.forEach((s) => add(seriesKey(d.name, s.name), s));
  }
  return next;
}

function render() {
  patch(byId("process"), model.report && byId("offline").hidden ? processView(model) : []);
  byId("content").hidden = !model.report;
  if (!model.report) return;
  const incidents = incidentsOf(model);
  patch(byId("overview"), pageView(model, incidents));
  tableList.render();
  patch(byId("history"), [eventsView(model, incidents)]);
}

function askForToken() {
  model.report = model.history = null;
  render();
  closeDialogs();
  byId("offline").hidden = true;
  byId("login-error").hidden = !sessionStorage.getItem(tokenKey);
  byId("login").hidden = false;
  byId("login").token.focus();
}

function closeDialogs() {
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
}

/** Disables the buttons of a destination or sink while work runs. */
async function whileBusy({ destination, sink }, work) {
  const key = seriesKey(destination, sink);
  model.busy.add(key);
  render();
  try {
    return await work();
  } finally {
    await poll();
    model.busy.delete(key);
    render();
  }
}

/** Is whileBusy for a button that turns into its opposite, which the second click of a double click must not press. */
function toggle(target, work) {
  const settled = new Promise((resolve) => setTimeout(resolve, doubleClickTime));
  return whileBusy(target, () => work().then(() => settled));
}

const change = (target, action, body = {}) => whileBusy(target, () => post(pathOf(target, action), body));
const findDestination = (target) => model.report.destinations.find((d) => d.name === target.destination);
const retryChoice = (stop) => stop.choices?.find((choice) => choice.name === "retry");

/** Applies a choice. The IDs make the server refuse it if a stop has changed since it was shown. */
async function applyChoice({ destination, sink }, stops, choice) {
  try {
    await post(pathOf({ destination }, "recover"), { sink, choice, stops: stops.map((stop) => stop.id) });
  } catch (error) {
    if (error.status === 409) error.title = "Not applied; review the current choices";
    throw error;
  } finally {
    model.stops.forget(destination);
  }
}

/** Shows a question, and returns whether the operator accepts the choice. */
async function ask(question, choice) {
  const dialog = byId("confirm");
  if (dialog.open) return false; // never replace a question that is being read
  patch(byId("confirm-body"), question);
  byId("confirm-apply").textContent = `Apply ${choice.name}`;
  byId("confirm-apply").classList.toggle("danger", !choice.safe);
  dialog.returnValue = "";
  dialog.showModal();
  await new Promise((resolve) => dialog.addEventListener("close", resolve, { once: true }));
  return dialog.returnValue === "apply";
}

/** Confirms and applies a table's choice. up_to limits adopt to the keys that were shown. */
async function approve(target) {
  const { destination, sink, choice } = target;
  const shown = [...tablesOf(sinksOf(findDestination(target)).find((s) => s.name === sink)), ...tableList.tablesOf(target)];
  const table = shown.find((t) => t.pattern === target.pattern && t.choice === choice);
  if (!await ask(approvalView(target, table), { name: choice, safe: false })) return;
  const reviewed = choice === "adopt" ? { up_to: table.counted } : { shown: [{ sink, table: table.table, deletes: table.deletes_waiting }] };
  await post(pathOf({ destination }, "recover"), { sink, choice, tables: [table.pattern], ...reviewed });
}

/** Asks the operator, and returns whether the choice was applied. */
async function confirmChoice(destination, stop, choice) {
  if (!await ask(confirmationView(destination, stop, choice), choice)) return false;
  await applyChoice({ destination, sink: stop.sink }, [stop], choice.name);
  return true;
}

/** Confirms and applies each retry that is not safe. Returns false if the operator declines one. */
async function confirmRetries(destination, stops) {
  for (const stop of stops.filter((s) => retryChoice(s) && !retryChoice(s).safe)) {
    if (!await confirmChoice(destination, stop, retryChoice(stop))) return false;
  }
  return true;
}

async function retry(target) {
  const stops = await listStops(target);
  if (!stops.length) {
    // Resuming an unpaused sink retries its destination, and keeps the others paused.
    const sink = target.sink ?? controllableSinks(findDestination(target)).find((s) => !isPaused(s))?.name;
    return post(pathOf({ ...target, sink }, "resume"), {});
  }
  if (!stops.some(retryChoice)) throw new Error("A retry cannot end this stop; fix: follow its advice, or apply one of its choices");
  const safe = stops.filter((stop) => retryChoice(stop)?.safe);
  if (await confirmRetries(target.destination, stops) && safe.length) await applyChoice(target, safe, "retry");
}

/** Resuming also retries what has failed, so it needs the same confirmation. */
async function resume(target) {
  const d = findDestination(target);
  const failed = destinationFailed(d) || sinksOf(d).some((s) => sinkFailed(s) && s.name === (target.sink ?? s.name));
  if (!failed || await confirmRetries(d.name, await listStops(target))) await post(pathOf(target, "resume"), {});
}

/** Shows what a reload would change, and applies it. An error that remains stays an incident. */
async function reload() {
  const plan = await post("reload", { dry_run: true });
  if (!await ask(reloadView(plan), { name: "configuration", safe: true })) return;
  // The digest omits the settings in which nodes may differ, so another operator's dry run can have the same one.
  const checked = await post("reload", { dry_run: true, digest: plan.digest });
  if (JSON.stringify(checked.changes) !== JSON.stringify(plan.changes)) {
    throw Object.assign(new Error("the changes are no longer those that were shown; fix: reload again"), { title: "Not applied" });
  }
  const { nodes = [], errors = [] } = await post("reload", { digest: plan.digest });
  model.report.destinations.forEach((d) => model.stops.forget(d.name));
  const others = nodes.filter((node) => node.outcome !== "applied").map((node) => `node ${node.name}: ${node.outcome}`);
  others.push(...errors.filter((text) => text.includes("CLUSTER_NODE_NOT_RELOADED")));
  if (others.length) throw Object.assign(new Error(others.join(", ")), { title: "The reload is incomplete" });
}

const actions = {
  reload: (target) => whileBusy(target, reload),
  turnPage: ({ offset }) => tableList.turnTo(Number(offset)),
  showState: ({ state }) => tableList.showState(state),
  pause: (target) => toggle(target, () => post(pathOf(target, "pause"), {})),
  resume: (target) => toggle(target, () => resume(target)),
  retry: (target) => whileBusy(target, () => retry(target)),
  approve: (target) => whileBusy(target, () => approve(target)),
  choose(target) {
    const stop = model.stops.of(target.destination).stops.find((s) => s.id === target.stop);
    return stop && whileBusy(target, () => confirmChoice(target.destination, stop, stop.choices.find((c) => c.name === target.choice)));
  },
  apply: () => byId("confirm").close("apply"),
  close: closeDialogs,
  toggleEvents() {
    model.allEvents = !model.allEvents;
    render();
  },
  dismiss() {
    failure = null;
    patch(byId("toast"), []);
  },
  async cancel(target) {
    const { id, tables = ["all tables"], sinks = ["all sinks and clients"] } = findDestination(target).snapshot.queue[0];
    const question = `Cancel the snapshot of ${tables.join(", ")} for ${sinks.join(", ")} (${id})? Its remaining rows will not be published.`;
    if (confirm(question)) await change(target, "snapshot/cancel", { id });
  },
  snapshot(target) {
    snapshotForm.dataset.destination = target.destination;
    byId("snapshot-title").textContent = `Snapshot ${target.destination}`;
    patch(snapshotForm.sink, [h("option", { value: "" }, "All sinks and clients"), controllableSinks(findDestination(target)).map((s) => h("option", s.name))]);
    patch(byId("snapshot-error"), []);
    snapshotForm.reset();
    snapshotForm.tables.value = asItem(target.pattern ?? "");
    snapshotForm.sink.value = target.sink ?? "";
    suggest(snapshotForm.tables, target.destination);
    byId("snapshot").showModal();
  },
};

const targetOf = (event) => ({ ...event.target.closest("[data-action]:not([aria-disabled])")?.dataset });

document.addEventListener("pointerdown", (event) => {
  pressed = targetOf(event);
});

document.addEventListener("click", async (event) => {
  const target = targetOf(event);
  const intended = (event.detail > 0 && pressed) || target; // a key or a screen reader moves no pointer
  pressed = null;
  if (JSON.stringify(target) !== JSON.stringify(intended)) return; // a poll changed the button during the click
  if ("destination" in target) actions.dismiss();
  try {
    await actions[target.action]?.(target);
  } catch (error) {
    failure = !error.title && { at: Date.now(), circumstances: circumstances() }; // the others need an answer
    patch(byId("toast"), [problem("bad", error.title ?? "Request failed", error.message), h("button", { "data-action": "dismiss" }, "Dismiss")]);
  }
});

snapshotForm.addEventListener("submit", async (event) => {
  event.preventDefault();
  snapshotForm.start.disabled = true;
  try {
    await change(snapshotForm.dataset, "snapshot", { tables: parsePatterns(snapshotForm.tables.value), sinks: [snapshotForm.sink.value].filter(Boolean) });
    byId("snapshot").close();
  } catch (error) {
    patch(byId("snapshot-error"), [problem("bad", "Not started", error.message)]);
  }
  snapshotForm.start.disabled = false;
});

snapshotForm.tables.addEventListener("input", () => suggest(snapshotForm.tables, snapshotForm.dataset.destination));

byId("login").addEventListener("submit", (event) => {
  event.preventDefault();
  sessionStorage.setItem(tokenKey, event.target.token.value.trim());
  event.target.reset();
  poll();
});

// A hidden tab does not poll. The server's history fills the gap.
document.addEventListener("visibilitychange", () => {
  if (!document.hidden) poll(true);
});

poll();
