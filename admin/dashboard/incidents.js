// Finds the incidents in a report. An incident is one cause, with all that it affects.

import { destinationStopped, isOutage, parseError, sinksOf, sinkStopped } from "./report.js";

/** Returns the incidents, stops first. Each is a list of faults: {d, sink, subject, status, message, stop}. */
export function incidentsOf(model) {
  const faults = model.report.destinations.flatMap((d) => faultsOf(d, model.stops.of(d.name).stops));
  return groupBy(faults.sort((a, b) => (b.status === "stopped") - (a.status === "stopped")), causeOf);
}

export function groupBy(items, keyOf) {
  const groups = new Map();
  for (const item of items) groups.set(keyOf(item), [...(groups.get(keyOf(item)) ?? []), item]);
  return [...groups.values()];
}

// The problem's text is not part of a coded cause, because sizes and topics differ by sink.
const causeOf = ({ status, message: m }) => JSON.stringify([status, m.code ?? m.text, m.table, m.position, m.fix]);

function faultsOf(d, stops) {
  const faults = [];
  const add = (name, status, error, stop) => {
    const message = parseError(error);
    message.code ??= stop?.code;
    faults.push({ d, sink: name ? { name } : undefined, subject: name ? `${d.name}/${name}` : d.name, status, message, stop });
  };
  const repeats = (error, known = faults) => known.some(({ message: m }) => (m.code ? error.includes(`[${m.code}]`) : error.includes(m.text)));
  const affecting = (name) => faults.filter((f) => !f.sink || f.sink.name === name);
  const sinkStatus = (s) => (s?.error && !sinkStopped(s) ? "retrying" : "stopped");

  for (const stop of stops) {
    const status = isOutage(stop.error) ? "retrying" : sinkStatus(sinksOf(d).find((s) => s.name === stop.sink));
    add(stop.sink, status, stop.error, stop);
  }
  for (const s of sinksOf(d)) {
    if (s.error && !repeats(s.error, affecting(s.name))) add(s.name, sinkStatus(s), s.error);
  }
  // A destination whose sinks have all stopped repeats their errors.
  if (d.error && !repeats(d.error)) add("", destinationStopped(d) ? "stopped" : "retrying", d.error);
  if (d.snapshot?.error && !repeats(d.snapshot.error)) add("", "snapshot failing", d.snapshot.error);
  if (d.retention?.purged && !affecting(d.retention.needed_by).length) {
    add(d.retention.needed_by, "binlog purged", "the source has purged a binlog that is still needed; fix: list the choices with `binlogmq recover`");
  }
  return faults;
}
