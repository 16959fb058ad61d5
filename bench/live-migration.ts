/** Live migration: the pause of a Linux guest of 128 MB, through the orchestrator (ADR 0038). */
import { startCountingGuest } from '../test/rig/counting-guest.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { freePort } from '../test/rig/free-port.ts';
import { type Bench, figure, timeOf } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const MOVES = 5;
/** A request that the pause has interrupted gets no answer. Then the next one begins. */
const NEXT_REQUEST_MS = 50;
const REQUEST_TIMEOUT_MS = 2_000;

export const liveMigration: Bench = {
  run: ({ logProgress }) =>
    withDeployment({ nodes: 2 }, async (deployment) => {
      const port = await freePort();
      await startCountingGuest(deployment, { publish: [{ port }] });
      const moves = [];
      for (let number = 1; number <= MOVES; number += 1) {
        logProgress(`migration ${number} of ${MOVES}`);
        moves.push(await move(deployment, port));
      }
      return [
        figure(
          {
            name: `longest pause of the guest in ${MOVES} moves`,
            unit: 'ms',
            goal: { atMost: 500 },
          },
          moves.map(({ pauseMs }) => pauseMs),
          (samples) => Math.max(...samples),
        ),
        figure(
          { name: 'longest time without an answer at a published port', unit: 'ms' },
          moves.map(({ silenceMs }) => silenceMs),
        ),
        figure(
          { name: '`tendril migrate --live`, from start to end', unit: 's' },
          moves.map(({ tookMs }) => tookMs / 1_000),
        ),
      ];
    }),
};

async function move(deployment: Deployment, port: number) {
  const only = async () => {
    const [first, ...others] = await deployment.api('root').instances('counter');
    return others.length === 0 && first?.state === 'RUNNING' && first;
  };
  const { id } = await deployment.until('one instance is left', only, 30_000);
  const user = requestAgainAndAgain(port);
  const tookMs = await timeOf(async () => {
    const { exitCode, stderr } = await deployment.cli('--context', 'root', 'migrate', id, '--live');
    if (exitCode !== 0) throw new Error(stderr);
  }).catch((error: unknown) => {
    user.end();
    throw error;
  });
  const successor = await deployment.until('one instance is left', only, 30_000).finally(user.end);
  const pauseMs = successor.migration?.pauseMs;
  if (pauseMs === undefined) throw new Error(`${successor.id} does not know its pause`);
  return { pauseMs, tookMs, silenceMs: user.longestSilenceMs() };
}

function requestAgainAndAgain(port: number) {
  const answeredMs: number[] = [];
  const timer = setInterval(() => {
    fetch(`http://127.0.0.1:${port}`, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) })
      .then((answer) => answer.text())
      .then(() => answeredMs.push(performance.now()))
      .catch(() => undefined);
  }, NEXT_REQUEST_MS);
  return {
    end: () => clearInterval(timer),
    longestSilenceMs: () =>
      Math.max(...answeredMs.map((ms, at) => ms - (answeredMs[at - 1] ?? ms))),
  };
}
