// Calls the admin API. Paths are relative, for proxies.

export const tokenKey = "binlogmq-token";
const defaultTimeout = 15_000;

/** An error response. */
export class Refusal extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

export const get = (path, timeout = defaultTimeout) => send(path, { signal: AbortSignal.timeout(timeout) });
export const post = (path, body) => send(path, { method: "POST", body: JSON.stringify(body) });

/** Returns the path of an action on a destination, or on one of its sinks. */
export function pathOf({ destination, sink }, action) {
  return ["destinations", destination, ...(sink ? ["sinks", sink] : [])].map(encodeURIComponent).join("/") + `/${action}`;
}

async function send(path, options) {
  const token = sessionStorage.getItem(tokenKey);
  const headers = { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) };
  const response = await fetch(`api/${path}`, { headers, ...options });
  if (response.ok) return response.json();
  const { error = `HTTP ${response.status}` } = await response.json().catch(() => ({}));
  throw new Refusal(response.status, error);
}
