/**
 * The node's part in a pair. It tells the agent whether the parent can be the witness, writes the
 * pair's status to the log, and stops the instances when the agent asks.
 */
import { Condition } from '../../../async/condition.ts';
import { sleep } from '../../../async/sleep.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { stopInstances } from '../../../drivers/agent/stop-instances.ts';
import type { Uplink } from '../../../ports/uplink.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import { orchestratorName } from '../../../server/up/profile.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { shortReason } from '../../../services/sites/core/own-overview.ts';
import { REGISTER_PATH, witnessSchema } from '../core/schema.ts';
import { PairTable } from '../core/witness.ts';
import { type AgentState, callAgent } from './agent-client.ts';
import { problemOf } from './box/run.ts';
import { pairsInProcess } from './up.ts';

const RETRY_MS = 1_000;
/** A parent that refuses is asked less and less often, because each call costs about 8 kB. */
const REGISTER_MS_MAX = 6 * 3_600_000;
/** After a switch, the pair keeps its witness for this long, until the uplink is open. */
const FIRST_CONTACT_MS = 30_000;
const OFFLINE = 'the parent is unreachable';

export class PairedNode {
  readonly #components: ReplicaFeatureComponents;
  readonly #settings: NodeSettings;
  readonly #stopping = new AbortController();
  readonly #changes = new Condition();
  #state: AgentState | undefined;
  /** Counts the sessions with the parent. Null while there is none, undefined before the first. */
  #session: number | null | undefined;
  #sessions = 0;

  constructor(components: ReplicaFeatureComponents, settings: NodeSettings) {
    this.#components = components;
    this.#settings = settings;
  }

  start(): void {
    const { software } = this.#settings;
    void callAgent('started', { software }).catch((error: unknown) => this.#warn(error));
    void this.#repeat(() => this.#watchAgent());
    void this.#repeat(() => this.#recordStatus());
    void this.#repeat(() => this.#register());
  }

  stop(): void {
    this.#stopping.abort();
    this.#changes.notifyAll();
  }

  watch(uplink: Uplink): Uplink {
    const setSession = (session: number | null) => {
      this.#session = session;
      this.#changes.notifyAll();
    };
    return {
      open: (listener) =>
        uplink.open({
          opened: () => {
            setSession(++this.#sessions);
            listener.opened();
          },
          received: (message) => listener.received(message),
          closed: (reason, silentMs) => {
            setSession(null);
            listener.closed(reason, silentMs);
          },
        }),
      send: (message) => uplink.send(message),
      reopen: (reason) => uplink.reopen(reason),
      close: () => uplink.close(),
    };
  }

  async #repeat(work: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted)
      await work().catch((error: unknown) => {
        this.#warn(error);
        return sleep(this.#components.clock, 5 * RETRY_MS, signal);
      });
  }

  #waitUntil(timeoutMs: number, isMet: () => boolean): Promise<void> {
    const { signal } = this.#stopping;
    return this.#changes.waitUntil(
      this.#components.clock,
      timeoutMs,
      () => signal.aborted || isMet(),
    );
  }

  async #watchAgent(): Promise<void> {
    const { clock } = this.#components;
    const { signal } = this.#stopping;
    this.#state = await callAgent('watch', { known: this.#state }, signal);
    this.#changes.notifyAll();
    if (!this.#state.wantsQuiet) return;
    const service = this.#settings.services.get(pairsInProcess);
    await service.untilStarted();
    const agent = service.instances;
    if (agent) await stopInstances({ agent, clock, stopped: signal });
    await callAgent('quiet', {}, signal);
  }

  /** Waits a moment, because the boxes pass through several states when one of them returns. */
  async #recordStatus(): Promise<void> {
    const { clock, core, driver } = this.#components;
    const readStatus = () =>
      this.#state && { ...this.#state.status, problem: shortReason(this.#state.status.problem) };
    const isOutdated = () => {
      const { sinceMs: _, ...stored } = core.state.part(PairTable).own ?? {};
      return this.#state?.wantsQuiet === false && !isEqual(stored, readStatus());
    };
    await this.#waitUntil(REGISTER_MS_MAX, isOutdated);
    await sleep(clock, RETRY_MS, this.#stopping.signal);
    const status = readStatus();
    if (status && isOutdated() && !this.#stopping.signal.aborted)
      await driver.submit({ type: 'recordPair', status });
  }

  /** Registers once for each session and partner, and returns when either has changed. */
  async #register(): Promise<void> {
    const { parent } = this.#components;
    await this.#waitUntil(FIRST_CONTACT_MS, () => this.#session !== undefined && !!this.#state);
    const [session, secretHash] = [this.#session, this.#state?.secretHash];
    const hasChanged = () =>
      this.#stopping.signal.aborted ||
      session !== this.#session ||
      secretHash !== this.#state?.secretHash;
    for (let pauseMs = RETRY_MS; !hasChanged(); pauseMs *= 2) {
      try {
        if (!session || !secretHash) throw new CodedError('unavailable', OFFLINE);
        const response = await parent.request('PUT', REGISTER_PATH, { secretHash });
        const { identity, urls } = parent.endpoint();
        const site = orchestratorName(this.#settings.profile);
        const known = { site, urls: [...new Set(urls)].sort(), caPem: identity.caPem };
        if (hasChanged()) return;
        await callAgent('witnessed', { ...witnessSchema.parse(response), parent: known });
        pauseMs = REGISTER_MS_MAX;
      } catch (error) {
        const problem = session ? `the parent is no witness: ${problemOf(error)}` : OFFLINE;
        await callAgent('unwitnessed', { problem });
      }
      await this.#waitUntil(Math.min(pauseMs, REGISTER_MS_MAX), hasChanged);
    }
  }

  #warn(error: unknown): void {
    if (!this.#stopping.signal.aborted)
      this.#components.logger.warn({ problem: problemOf(error) }, "cannot reach the pair's agent");
  }
}
