// The banner that says what is wrong with the broker, and that the page may be out of date.
import { RequestError, sleep, unanswered } from "./request.js";

const checkEveryMs = 3000;
const checkTimeoutMs = 8000;

// The health check names the cause, so it takes precedence over the failure of a refresh.
const problems = { health: "", refresh: "" };

/**
 * setProblem shows a problem in the banner. An empty text withdraws it.
 * @param {keyof typeof problems} source
 * @param {string} text
 */
export function setProblem(source, text) {
  problems[source] = text;
  const problem = (problems.health || problems.refresh).replace(/\.$/, "").replace(/^(broker|cannot|the) /, (word) => word[0].toUpperCase() + word.slice(1));
  const message = problem && `${problem}. The data shown may be out of date.`;

  const banner = /** @type {HTMLElement} */ (document.getElementById("stale"));
  banner.hidden = !message;
  if (banner.textContent !== message) banner.textContent = message; // a screen reader announces every change
}

/**
 * nameFullDisk puts that cause first, because a problem has it only after several long paths.
 * @param {string} problem
 */
export const nameFullDisk = (problem) => (/no space left on device|quota exceeded/.test(problem) ? `The disk is full: ${problem}` : problem);

/** checkHealth returns the broker's problems as text, which is empty if it has none. */
async function checkHealth() {
  try {
    const response = await fetch("api/health", { signal: AbortSignal.timeout(checkTimeoutMs) });
    if (!response.ok) return ""; // this is a proxy's answer, which a refresh reports if it matters

    /** @type {{problems?: string[]}} */
    const { problems: counted = [] } = await response.json();
    if (counted.length === 0) return "";

    // The health check is public, so a broker that authenticates its clients leaves out the errors.
    const details = await fetch("api/v1/problems", { signal: AbortSignal.timeout(checkTimeoutMs) });
    /** @type {string[]} */
    const [first = "", ...others] = details.ok ? await details.json() : counted;
    return nameFullDisk(first) + (others.length ? ` (and ${others.length} more)` : "");
  } catch (err) {
    const explained = unanswered(err);
    return explained instanceof RequestError ? explained.message : "";
  }
}

/** watchHealth keeps the banner up to date, even while a view waits for a broker that does not answer. */
export async function watchHealth() {
  for (;;) {
    if (!document.hidden) setProblem("health", await checkHealth());
    await sleep(checkEveryMs);
  }
}
