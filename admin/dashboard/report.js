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

/** Splits an error of the form "[CODE] problem; fix: advice; or run: command". The command may come first. */
export function parseError(message = "") {
  message = message.replace(/; fix: run: (.*?); without recover: (.*)$/s, "; fix: $2; or run: $1");
  const [, code, text, fix, run] = message.match(/^(?:\[([A-Z0-9_]+)\] )?(.*?)(?:; fix: (.*?))?(?:; or run: (.*))?$/s);
  return { code, text, fix, run };
}
