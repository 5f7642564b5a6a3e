// Interprets the report of /api/status.

export const sinksOf = (d) => d.sinks ?? [];
export const controllableSinks = (d) => sinksOf(d).filter((s) => s.kind !== "canal" && s.kind !== "embedded");
export const seriesKey = (destination, sink = "") => `${destination}/${sink}`;
export const isPaused = (part) => part.state === "paused";
export const destinationFailed = (d) => d.phase === "failed" || d.state === "failed";
export const sinkFailed = (s) => Boolean(s.error) && ["stopped", "idle", "rewinding", "paused"].includes(s.state);
export const hasProblem = (d) => Boolean(d.error || d.snapshot?.error || d.retention?.purged || sinksOf(d).some((s) => s.error));
/** An unreachable broker is tried again in every state, so its sink has not failed. */
export const isOutage = (error = "") => /^\[(KAFKA|PULSAR)_UNREACHABLE\]/.test(error);
export const sinkStopped = (s) => sinkFailed(s) && !isOutage(s.error);
export const destinationStopped = (d) => destinationFailed(d) && !isOutage(d.error);
export const retentionOf = (d) => d.retention ?? d.last_retention;

/** Is true if the figures come from the owner. A failed destination has no lease, but stays until another node takes it. */
export const isCovered = (report, d) => {
  const hasMoved = d.owner_node && d.owner_node !== (d.reported_by ?? report.node);
  return d.owner || (d.state !== "standby" && !hasMoved);
};
export const isControllable = (d) => d.owner || (Boolean(d.reported_by) && !["standby", "failed", "stopped"].includes(d.phase));
export const failingNodes = (report) => (report.nodes ?? []).filter((node) => node.error);

/** Returns the first tables of a sink that wait for an operator. waitingTables counts all. */
export const tablesOf = (s) => [...(s.table_states ?? []), ...driftApprovals(s)];
export const waitingTables = (s) => (s.table_counts?.needs_approval ?? 0) + (s.table_counts?.cannot_converge ?? 0) + driftApprovals(s).length;

// A sink without auto_repair has no table states, but its drift can need approval too.
function driftApprovals(s) {
  return (s.drift ?? []).filter((drift) => drift.needs_approval)
    .map((drift) => ({ ...drift, state: "needs_approval", choice: "delete", reason: drift.detail ?? drift.cause }));
}

const subject = /^pipeline [^\s,]+(?:, sink \S+)?: (?:reading stopped: )?/;
const location = /^(?:stopped(?: at table (.*?))?(?:, position (\S+(?: \(.*?\))?))?: )?(?:topic (\S+): )?(.*)$/s;

/** Splits an error of the form "[CODE] location: problem; fix: advice (recommended): command". */
export function parseError(message = "") {
  const [, code, problem, hint] = message.match(/^(?:\[([A-Z0-9_]+)\] )?(.*?)(?:; fix: (.*))?$/s);
  const [, fix = hint, run] = hint?.match(/^(.*) \(recommended\): (binlogmq .*)$/s) ?? [];
  const [, table, position, topic, text] = problem.replace(subject, "").match(location);
  return { code, problem, text, table, position, topic, fix, run };
}
