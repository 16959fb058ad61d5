/** `tendril node reboot NODE...` */
import { setTimeout as delay } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withTransport } from '../../../cli/connect.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { nameOf } from '../../../cli/kinds.ts';
import { addExamples, durationOption } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import { type RebootOrder, rebootViewSchema } from '../core/schema.ts';

interface RebootFlags {
  readonly force?: boolean;
  readonly timeout: number;
}

const POLL_MS = 2_000;
/**
 * How often in a row a condition must hold. The members of an application move one after another,
 * and a program that crashes at its start is ready for a moment.
 */
const STABLE_POLLS = 3;
/** Any other error is expected while the node, which may be the orchestrator, is down. */
const REFUSALS: readonly ErrorCode[] = ['conflict', 'forbidden'];

export function register(group: Command, shell: Shell): void {
  const command = group
    .command('reboot')
    .description(
      'Reboots the machines one at a time, and stops at the first failure. Stateless instances move if another node has capacity, and the others stop in reverse dependency order. Waits until they are ready again. Volumes never move (docs/how-to/os-updates.md).',
    )
    .argument('<names...>', 'names of nodes')
    .option('--force', 'reboot even if another node of the site is offline')
    .addOption(
      new Option('--timeout <duration>', 'time limit for each node')
        .argParser(durationOption)
        .default(900_000, '15m'),
    );
  addExamples(command, 'tendril node reboot ulm/ulm bonn/bonn').action(
    (names: string[], flags: RebootFlags, called: Command) =>
      withTransport(shell, called, async (transport) => {
        for (const name of names) await rebootNode(shell, transport, nameOf('node', name), flags);
      }),
  );
}

async function rebootNode(
  shell: Shell,
  transport: ApiTransport,
  path: string,
  flags: RebootFlags,
): Promise<void> {
  const cluster = [...transport.cluster, ...path.split('/')];
  const route = `/v1/reboots/${encodeURIComponent(cluster.pop() ?? path)}`;
  const send = async (body: RebootOrder) =>
    accept(rebootViewSchema, await transport.json('POST', route, { body, cluster }));
  const say = (text: string) => shell.stdout.write(`node/${path} ${text}\n`);
  const deadlineMs = performance.now() + flags.timeout;
  const waitUntil = async (problem: string, times: number, holds: () => Promise<boolean>) => {
    for (let count = 0; count < times; count = (await holds()) ? count + 1 : 0) {
      await delay(POLL_MS, null, { signal: transport.ended }).catch(() => undefined);
      if (transport.ended.aborted) throw new Exit('interrupted');
      if (performance.now() > deadlineMs) throw new CodedError('timed_out', `${path} ${problem}`);
    }
  };

  const before = await send({ step: 'status' });
  if (before.phase === 'stopping') throw new CodedError('conflict', `${path} is already rebooting`);
  const order = { bootId: before.bootId, isForced: flags.force };
  await send({ step: 'announce', ...order });
  say('preparing: stateless instances move if another node has capacity');
  await waitUntil(
    'was not rebooted, because instances are still moving',
    STABLE_POLLS,
    async () => {
      const now = await send({ step: 'announce', ...order }).catch(ignoreOutage);
      if (now && now.bootId !== before.bootId)
        throw new CodedError('conflict', `${path} has been rebooted by other means`);
      return now?.isSettled === true;
    },
  );

  // The response may be lost with the machine. The status then shows whether the order arrived.
  await send({ step: 'reboot', ...order }).catch(ignoreOutage);
  say('stopping its instances and rebooting');
  await waitUntil('has not come back', 1, async () => {
    const now = await send({ step: 'status' }).catch(ignoreOutage);
    if (now?.bootId !== before.bootId) return now !== null;
    if (now.phase !== 'idle') return false;
    const reason = printable(now.failure ?? 'the order was lost, or tendril restarted');
    const hint = `The node resumes its instances. See its log: ${transport.program} logs --node ${path}`;
    throw new HintedError('conflict', `${path} did not reboot: ${reason}`, [], hint);
  });

  say('is back, waiting for its instances');
  await waitUntil(
    'has rebooted, but some of its instances are not ready',
    STABLE_POLLS,
    async () => {
      const now = await send({ step: 'status' }).catch(ignoreOutage);
      return now?.unready.every((key) => before.unready.includes(key)) === true;
    },
  );
  say('rebooted');
}

function ignoreOutage(error: unknown): null {
  if (error instanceof CodedError && !REFUSALS.includes(error.code)) return null;
  throw error;
}
