// Shows the list of /api/events.

import { h } from "./dom.js";
import { ago } from "./format.js";
import { groupBy } from "./incidents.js";
import { parseError } from "./report.js";
import { prose } from "./widgets.js";

const shownEvents = 8;
const tones = { warning: "warn", error: "bad" };
const clock = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

const repairVerbs = { snapshot_queued: "Repairing", snapshot_finished: "Repaired", snapshot_canceled: "Canceled a repair of" };

/** Replaces the repair events of each table with one, in the place of the newest. */
function foldRepairs(events) {
  return groupBy(events, (e) => (e.repairs ? JSON.stringify([e.destination, e.repairs]) : e)).map((group) => {
    const [newest] = group;
    if (!newest.repairs) return newest;
    const count = group.filter((e) => e === newest || e.kind !== "snapshot_queued").length;
    return { ...newest, message: `${repairVerbs[newest.kind]} ${newest.repairs}`, count, first: group.at(-1).first };
  });
}

/** The events of current incidents omit the error, which is at the top of the page. */
export function eventsView({ events: unfolded, allEvents, report }, incidents) {
  const events = foldRepairs(unfolded);
  const isCurrent = (e) => incidents.flat().some((f) => f.d.name === e.destination && f.message.code === e.code);
  const row = (e) => h("li",
    h("time.muted", { datetime: e.time, title: clock.format(Date.parse(e.time)) }, ago(report, e.time)),
    h("b", h(`i.swatch.${tones[e.level] ?? "color-source"}`, { role: "img", "aria-label": e.level }), [e.destination, e.sink].filter(Boolean).join("/") || e.node || "Process"),
    h("div",
      h("span", e.message), e.node && e.destination && h("span.muted", `on ${e.node}`), e.code && h(`code.${tones[e.level] ?? "muted"}`, e.code), e.count > 1 && h("span.chip.neutral", `${e.count} times, first ${ago(report, e.first)}`),
      e.error && !isCurrent(e) && h("p.muted", { title: e.error }, prose(parseError(e.error).problem))));
  return h("section.card.panel", { id: "events" },
    h("header", h("h3", "Recent events"),
      events.length > shownEvents && h("div.actions", h("button", { "data-action": "toggleEvents" }, allEvents ? "Show fewer" : `Show all ${events.length}`))),
    events.length ? h("ol.events", (allEvents ? events : events.slice(0, shownEvents)).map(row)) : h("p.muted", "Nothing has happened yet."));
}
