// Fetches the overview from the node that served the page, and notices when that node hangs.

const TIMEOUT_MS = 15000;  // an overview waits 2 s for a silent member, in each of several steps
const OVERDUE_MS = 1500;  // with the pause between polls, a hang shows within 4 s
const PROBE_MS = 1500;
const NOT_RESPONDING = "This node is not responding. Open the console of another member";

const sleep = (ms) => new Promise((resolve) => { setTimeout(resolve, ms); });

// The node answers /healthz from its event loop, without asking other members.
const isResponding = () => fetch("healthz", {cache: "no-store", signal: AbortSignal.timeout(PROBE_MS)}).then(() => true, () => false);

async function request(path) {
  try {
    const response = await fetch(path, {signal: AbortSignal.timeout(TIMEOUT_MS)});
    if (response.ok) {
      const result = await response.json(), self = result.members.find(({id}) => id === result.node);
      return self.reachable ? result : `This node cannot use its own client port: ${self.error}`;
    }
    const reason = (await response.text()).trim().slice(0, 300);
    return response.status === 503 ? `This node is unavailable: ${reason}` : `This node answered with status ${response.status}: ${reason}`;
  } catch {
    return NOT_RESPONDING;
  }
}

// Returns the overview, or a sentence that explains why there is none. While the reply is overdue, it calls
// `onOverdue` without an argument, or with such a sentence if the node itself is the cause.
export async function fetchOverview(path, onOverdue) {
  const reply = request(path);
  for (;;) {
    const result = await Promise.race([reply, sleep(OVERDUE_MS)]);
    if (result) return result;
    onOverdue();
    if (await Promise.race([reply, isResponding()]) === false) onOverdue(NOT_RESPONDING);
  }
}
