/** The steps of one node's reboot (ADR 0045). */
import { accept } from '../../../cli/api/accept.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import type { SiteAttempt } from '../../../services/maintenance/cli/command-waves.ts';
import type { FleetMaintenance } from '../../../services/maintenance/cli/fleet-maintenance.ts';
import { type RebootOrder, type RebootView, rebootViewSchema } from '../core/schema.ts';

export interface RebootComponents {
  readonly shell: Shell;
  readonly transport: ApiTransport;
  readonly fleet: FleetMaintenance;
}

export interface RebootSettings extends Pick<RebootOrder, 'isForced' | 'isNow'> {
  readonly timeoutMs: number;
  /** A node that has booted since this time counts as rebooted. */
  readonly sinceMs: number;
}

interface NodeRebootInit extends RebootSettings {
  readonly cluster: readonly string[];
  readonly name: string;
}

const POLL_MS = 2_000;
/**
 * How often in a row a condition must hold. The members of an application move one after another,
 * and a program that crashes at its start is ready for a moment.
 */
const STABLE_POLLS = 3;
/** Any other error is expected while the node, which may be the orchestrator, is down. */
const REFUSALS: readonly ErrorCode[] = ['conflict', 'forbidden'];

export class NodeReboot {
  readonly #components: RebootComponents;
  readonly #init: NodeRebootInit;
  readonly #path: string;
  #startedMs = performance.now();

  constructor(components: RebootComponents, init: NodeRebootInit) {
    this.#components = components;
    this.#init = init;
    this.#path = [...init.cluster, init.name].slice(components.transport.cluster.length).join('/');
  }

  async run(): Promise<SiteAttempt> {
    const before = await this.#send('status');
    if (this.#components.shell.nowMs() - before.uptimeMs > this.#init.sinceMs) {
      this.#say('has already rebooted');
      return { type: 'succeeded', ageMs: before.uptimeMs };
    }
    if (before.phase === 'stopping')
      throw new CodedError('conflict', `${this.#path} is already rebooting`);
    const hold =
      before.hold ??
      (await this.#announce(before)) ??
      // The response may be lost with the machine. The status then shows whether the order arrived.
      (await this.#send('reboot', before).catch(ignoreOutage))?.hold;
    if (hold) return { type: 'pending', hold };
    await this.#awaitReturn(before);
    return { type: 'succeeded', ageMs: 0 };
  }

  /** Resolves with a hold if the window closes before the node is ready for its reboot. */
  async #announce(before: RebootView): Promise<MachineHold | undefined> {
    let { hold } = await this.#send('announce', before);
    let lockedPolls = 0;
    this.#say('preparing: stateless instances move if another node has capacity');
    let waitsFor: string | undefined;
    const problem = () =>
      `was not rebooted, because ${waitsFor ? `${waitsFor} is not ready` : 'instances are still moving'}`;
    await this.#waitUntil(problem, STABLE_POLLS, async () => {
      if (hold) return true;
      const now = await this.#send('announce', before).catch(ignoreOutage);
      if (now && now.bootId !== before.bootId)
        throw new CodedError('conflict', `${this.#path} has been rebooted by other means`);
      hold = now?.hold;
      if (now?.waitsFor && !waitsFor)
        this.#say(`waiting for ${printable(now.waitsFor)} to reboot first`);
      if (now) waitsFor = now.waitsFor && printable(now.waitsFor);
      if (!now?.isLocked) return now?.isSettled === true;
      if (lockedPolls++ === 0) this.#say('waiting for an update lock, up to its update.maxLock');
      this.#startedMs = performance.now();
      return false;
    });
    return hold;
  }

  async #awaitReturn(before: RebootView): Promise<void> {
    const path = this.#path;
    this.#say('stopping its instances and rebooting');
    await this.#waitUntil(
      () => 'has not come back',
      1,
      async () => {
        const now = await this.#send('status').catch(ignoreOutage);
        if (now?.bootId !== before.bootId) return now !== null;
        if (now.phase !== 'idle') return false;
        const reason = printable(now.failure ?? 'the order was lost, or tendril restarted');
        const hint = `The node resumes its instances. See its log: ${this.#components.transport.program} logs --node ${path}`;
        throw new HintedError('conflict', `${path} did not reboot: ${reason}`, [], hint);
      },
    );

    this.#say('is back, waiting for its instances');
    const problem = () => 'has rebooted, but some of its instances are not ready';
    await this.#waitUntil(problem, STABLE_POLLS, async () => {
      const now = await this.#send('status').catch(ignoreOutage);
      return now?.unready.every((key) => before.unready.includes(key)) === true;
    });
    this.#say('rebooted');
  }

  async #send(step: RebootOrder['step'], before?: RebootView): Promise<RebootView> {
    const { cluster, isForced, isNow, name } = this.#init;
    const body: RebootOrder = { step, bootId: before?.bootId, isForced, isNow };
    const route = `/v1/reboots/${encodeURIComponent(name)}`;
    const response = await this.#components.transport.json('POST', route, { body, cluster });
    return accept(rebootViewSchema, response);
  }

  async #waitUntil(
    problem: () => string,
    times: number,
    holds: () => Promise<boolean>,
  ): Promise<void> {
    for (let count = 0; count < times; count = (await holds()) ? count + 1 : 0) {
      await this.#components.fleet.sleep(POLL_MS);
      if (performance.now() - this.#startedMs > this.#init.timeoutMs)
        throw new CodedError('timed_out', `${this.#path} ${problem()}`);
    }
  }

  #say(text: string): void {
    this.#components.shell.stdout.write(`node/${this.#path} ${text}\n`);
  }
}

function ignoreOutage(error: unknown): null {
  if (error instanceof CodedError && !REFUSALS.includes(error.code)) return null;
  throw error;
}
