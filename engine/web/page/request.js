// Requests to the HTTP API.

const timeoutSeconds = 30; // the broker answers within 25

/** @typedef {Record<string, string | number | boolean | null | undefined>} Query */
/** @typedef {{method?: string, query?: Query, body?: unknown, headers?: Record<string, string>, signal?: AbortSignal}} Options */

export class RequestError extends Error {
  /**
   * @param {string} message
   * @param {Response} [response] absent if the broker did not answer
   */
  constructor(message, response) {
    super(message);
    this.status = response?.status ?? 0;
    this.refused = response?.headers.has("Retry-After") ?? false; // the request had no effect
  }
}

/**
 * isTemporary reports whether the same request may succeed later.
 * @param {unknown} err
 */
export const isTemporary = (err) => err instanceof RequestError && (err.status === 0 || err.status === 429 || err.status >= 500);

/**
 * mayHaveSucceeded reports whether a failed request may have had its effect all the same.
 * @param {unknown} err
 */
export const mayHaveSucceeded = (err) => err instanceof RequestError && (err.status === 0 || (err.status >= 500 && !err.refused));

/**
 * send returns a successful response, without a timeout.
 * @param {string} path
 * @param {Options} options
 */
export async function send(path, { method = "GET", query = {}, body, headers = {}, signal }) {
  const params = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== "" && value !== undefined && value !== null) params.set(name, String(value));
  }

  const response = await fetch(`api/v1/${path}${params.size ? `?${params}` : ""}`, {
    method,
    signal,
    headers: body ? { ...headers, "Content-Type": "application/json" } : headers,
    body: body ? JSON.stringify(body) : undefined,
  }).catch((err) => {
    throw unanswered(err);
  });
  if (response.ok) return response;

  const problem = await response.json().catch(() => ({})); // a proxy's error is not a problem document
  throw new RequestError(problem.detail || problem.title || `The broker or a proxy answered with status ${response.status}.`, response);
}

/**
 * request returns a response's JSON. It throws a RequestError, or an AbortError if the signal aborts it.
 * @param {string} path
 * @param {Options} [options]
 */
export async function request(path, options = {}) {
  const timeout = AbortSignal.timeout(1000 * timeoutSeconds);
  const signal = options.signal ? AbortSignal.any([options.signal, timeout]) : timeout;
  try {
    const response = await send(path, { ...options, signal });
    return response.status === 204 ? null : await response.json();
  } catch (err) {
    throw unanswered(signal.aborted ? signal.reason : err);
  }
}

/**
 * unanswered explains the failure of a fetch, or of reading its response.
 * @param {unknown} err
 */
export function unanswered(err) {
  const name = err instanceof DOMException ? err.name : "";
  if (err instanceof RequestError || name === "AbortError") return err;
  return new RequestError(name === "TimeoutError" ? "The broker does not answer. It may be frozen, or its disk may hang." : "Cannot reach the broker.");
}

/** @param {number} ms */
export const sleep = (ms) => new Promise((done) => setTimeout(done, ms));
