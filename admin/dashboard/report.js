// Interprets the report of /api/status.

export const sinksOf = (d) => d.sinks ?? [];
export const controllableSinks = (d) => sinksOf(d).filter((s) => s.kind !== "canal" && s.kind !== "embedded");
export const seriesKey = (destination, sink = "") => `${destination}/${sink}`;
export const isPaused = (part) => part.state === "paused";
export const destinationFailed = (d) => d.phase === "failed" || d.state === "failed";
export const sinkFailed = (s) => Boolean(s.error) && ["stopped", "idle", "rewinding", "paused"].includes(s.state);
export const hasProblem = (d) => Boolean(d.error || d.snapshot?.error || d.retention?.purged || sinksOf(d).some((s) => s.error));
export const tablesOf = (s) => s.table_states ?? [];
export const differs = (t) => t.state !== "equal" && t.state !== "unchecked";
export const needsOperator = (t) => t.state === "needs_approval" || t.state === "cannot_converge";

/** Splits an error of the form "[CODE] problem; fix: advice (recommended): command". */
export function parseError(message = "") {
  const [, code, text, hint] = message.match(/^(?:\[([A-Z0-9_]+)\] )?(.*?)(?:; fix: (.*))?$/s);
  const [, fix = hint, run] = hint?.match(/^(.*) \(recommended\): (binlogmq .*)$/s) ?? [];
  return { code, text, fix, run };
}
