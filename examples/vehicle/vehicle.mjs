// The vehicle's program: `node vehicle.mjs URL` reports to the trip service about five times a
// second, and takes its session along when Tendril moves it. Press Enter to see its status.
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import { FollowingClient } from '../../library/tendril-client.mjs';

const client = new FollowingClient(process.argv[2], {
  // If this throws, the client stays with the old instance, and tries again later.
  async carry({ from, to, signal }) {
    const session = await read(await fetch(`${from}/session`, { signal }));
    const body = JSON.stringify(session);
    await read(await fetch(`${to}/session`, { method: 'PUT', body, signal }));
  },
});

async function read(response) {
  if (!response.ok) throw new Error(`${response.url}: ${await response.text()}`);
  return response.json();
}

const status = { sent: 0, error: null, city: null, reports: {}, responseMs: 0 };
createInterface({ input: process.stdin })
  .on('line', () => console.log(JSON.stringify(status)))
  .on('close', () => process.exit());

for (; ; await delay(200)) {
  const startedMs = performance.now();
  try {
    const trip = await read(await client.fetch('/reports', { method: 'POST' }));
    Object.assign(status, trip, { responseMs: performance.now() - startedMs });
  } catch (error) {
    status.error = String(error.cause ?? error);
  }
  status.sent += 1;
}
