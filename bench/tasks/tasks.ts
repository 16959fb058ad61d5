/** Tasks: the order of the queue, its speed, and processes on two nodes (ADR 0029). */
import { type Bench, figure, p95 } from '../bench.ts';
import { repeatIfFailed } from '../group/with-voters.ts';
import { withDeployment } from '../with-deployment.ts';
import { CPUS, measureLoopRate, measureRoundTripMs, measureTaskRate } from './processes.ts';
import { meanWaitSeconds } from './queue-orders.ts';
import { measureQueue, QUEUED_TASKS } from './queue-rate.ts';

const RUNS = 5;
const WARM_UP = 5;
const ROUND_TRIPS = 50;
const PROCESSES = 500;

export const tasks: Bench = {
  async run({ logProgress }) {
    const fifo = meanWaitSeconds('fifo');
    const queueRates: number[] = [];
    const longestStepsMs: number[] = [];
    for (let run = 1; run <= RUNS; run += 1) {
      logProgress(`queue with three voters: run ${run} of ${RUNS}`);
      const { outcome } = await repeatIfFailed(() => measureQueue(3), logProgress);
      queueRates.push(QUEUED_TASKS / outcome.seconds);
      longestStepsMs.push(outcome.longestStepMs);
    }
    const { roundTripsMs, taskRates, loopRates } = await measureProcesses(logProgress);
    const wait = {
      unit: '× fifo',
      goal: { atMost: 0.3 },
      comparison: `fifo: ${Math.round(fifo)} s`,
    };
    return [
      figure({ name: 'mean wait with the order shortest (simulated)', ...wait }, [
        meanWaitSeconds('shortest') / fifo,
      ]),
      figure({ name: 'mean wait with the order priority (simulated)', ...wait }, [
        meanWaitSeconds('priority') / fifo,
      ]),
      figure(
        {
          name: 'tasks through queue and leases without processes, 3 voters on this machine',
          unit: '1/s',
          goal: { atLeast: 7_000 },
        },
        queueRates,
      ),
      figure({ name: 'longest step of the core', unit: 'ms' }, longestStepsMs),
      figure(
        { name: 'submit to result of one process, idle', unit: 'ms', goal: { atMost: 20 } },
        roundTripsMs,
      ),
      figure({ name: 'the same, 95th percentile', unit: 'ms' }, roundTripsMs, p95),
      figure({ name: 'no-op processes on two nodes', unit: '1/s' }, taskRates),
      figure({ name: 'a bare loop with the same isolation', unit: '1/s' }, loopRates),
      figure(
        {
          name: 'no-op processes, as a share of the bare loop',
          unit: '×',
          goal: { atLeast: 0.5 },
        },
        taskRates.map((rate, run) => rate / (loopRates[run] ?? Number.NaN)),
      ),
    ];
  },
};

function measureProcesses(logProgress: (line: string) => void) {
  return withDeployment({ nodes: 2, cpu: `${CPUS}`, memory: '8Gi' }, async (deployment) => {
    logProgress('one process after the other');
    const roundTripsMs: number[] = [];
    for (let run = 0; run < WARM_UP + ROUND_TRIPS; run += 1)
      roundTripsMs.push(await measureRoundTripMs(deployment, `single-${run}`));
    const taskRates: number[] = [];
    const loopRates: number[] = [];
    for (let run = 1; run <= RUNS; run += 1) {
      logProgress(`many processes: run ${run} of ${RUNS}`);
      taskRates.push(await measureTaskRate(deployment, `many-${run}`, PROCESSES));
      loopRates.push(await measureLoopRate(PROCESSES));
    }
    return { roundTripsMs: roundTripsMs.slice(WARM_UP), taskRates, loopRates };
  });
}
