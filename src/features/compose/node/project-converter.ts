/**
 * Runs the conversions of per-site projects outside the state machine (ADR 0023). The replicated
 * state says which sites are stale, so a new leader continues where the previous one stopped.
 */

import { setMaxListeners } from 'node:events';
import { sleep } from '../../../async/sleep.ts';
import type { Permission } from '../../../core/access/permissions.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { SecretCipher } from '../../../core/model/spec/secrets.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import type { DueConversion, RequestHooks } from '../../../drivers/orchestrator/request-checker.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { findEntriesInUse } from '../../../services/applications/core/earlier-conversions.ts';
import { currentSpecOf } from '../../../services/applications/core/members.ts';
import { APPLICATION_KIND, historyOf } from '../../../services/applications/core/records.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import { findStaleSites } from '../../../services/applications/core/site-conversions.ts';
import { resourcesWith } from '../../../services/values/core/resolver.ts';
import type { ConversionSteps } from '../core/conversion-job.ts';
import { RecentResults } from '../core/site-results/known-results.ts';
import type { ConversionRunner } from './conversion-runner.ts';

export interface ProjectConverterComponents {
  readonly clock: Clock;
  readonly driver: Pick<OrchestratorDriver, 'core' | 'submit'>;
  /** Pins the images in the patches of sites, as for the request of a user. */
  readonly prepare: NonNullable<RequestHooks['prepareRequest']>;
  readonly logger: Pick<Logger, 'warn'>;
  /** Returns null while this replica does not hold the voters' key. */
  readonly cipher: () => SecretCipher | null;
}

/** Changes within this time, such as a file with many Sites, are converted together. */
const CHECK_DELAY_MS = 200;
const RETRY_DELAY_MS = 5_000;
/** Well below the timeout of the command line. */
const CATCH_UP_MS = 15_000;
/** A project that has exceeded a limit of the converter must leave most of its time to others. */
const LIMIT_BACK_OFF_MS = 180_000;

export class ProjectConverter {
  readonly #components: ProjectConverterComponents;
  /** For each application: the records from which it was last found to have no stale sites. */
  #checked = new Map<string, readonly unknown[]>();
  /** When each application in back-off may be converted again, in `elapsedMs`. */
  readonly #backOffs = new Map<string, number>();
  /** Aborts at the end of the next check that has not begun yet. */
  #nextCheck = new AbortController();
  readonly #recent = new RecentResults();
  #cancelCheck: (() => void) | null = null;
  #runner: ConversionRunner | null = null;
  #isChecking = false;
  #isDirty = false;
  #isStopped = false;

  constructor(components: ProjectConverterComponents) {
    this.#components = components;
  }

  async expand(
    application: Resource<ApplicationSpec>,
    hostPermissions: readonly Permission[],
    pending: readonly ClientRequest[],
  ): Promise<ApplicationSpec> {
    const { expandProject } = await import('../core/convert-sites.ts');
    const { state } = this.#components.driver.core;
    const resources = resourcesWith(state, pending);
    const context = {
      cipher: this.#cipher(),
      hostPermissions,
      recent: this.#recent,
      resources,
      state,
    };
    const result = await this.#run(expandProject(application, context));
    if (!result.ok) throw new CodedError('invalid_manifest', '', result.error);
    return result.value;
  }

  /** Returns null if the application has no stale sites. */
  async convertStale(
    state: OrchestratorState,
    application: string,
    signal?: AbortSignal,
  ): Promise<DueConversion | null> {
    if (findStaleSites(state, application).length === 0) return null;
    const { convertStaleSites } = await import('../core/convert-sites.ts');
    return this.#run(convertStaleSites(state, application, this.#cipher()), signal);
  }

  /** Implements `RequestHooks.findConversions`. */
  async convertAll(state: OrchestratorState): Promise<Map<string, DueConversion | null>> {
    const all = new Map<string, DueConversion | null>();
    for (const { name } of listProjects(state))
      try {
        const one = this.#backOffs.has(name) ? null : await this.convertStale(state, name);
        if (one || this.#backOffs.has(name)) all.set(name, one);
      } catch (error) {
        if (!(error instanceof CodedError)) throw error;
        all.set(name, null);
      }
    return all;
  }

  async catchUp(): Promise<void> {
    const { clock, driver } = this.#components;
    if (this.#isStopped || listProjects(driver.core.state).length === 0) return;
    this.checkSoon();
    setMaxListeners(0, this.#nextCheck.signal);
    await sleep(clock, CATCH_UP_MS, this.#nextCheck.signal);
  }

  /** Call this whenever the state or the leader may have changed. */
  checkSoon(delayMs = CHECK_DELAY_MS): void {
    const { clock, driver } = this.#components;
    if (this.#isStopped || driver.core.state.countResources(APPLICATION_KIND) === 0) return;
    this.#isDirty = true;
    if (!this.#isChecking)
      this.#cancelCheck ??= clock.startTimer(delayMs, () => void this.#check());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck?.();
    this.#runner?.stop();
    this.#nextCheck.abort();
  }

  async #check(): Promise<void> {
    const { clock, driver, logger } = this.#components;
    for (const [application, untilMs] of this.#backOffs)
      if (untilMs <= clock.elapsedMs() && this.#backOffs.delete(application))
        this.#checked.delete(application);
    this.#cancelCheck = null;
    this.#isDirty = false;
    this.#isChecking = true;
    const check = this.#nextCheck;
    this.#nextCheck = new AbortController();
    let hasFailed = false;
    for (const application of driver.core.leads ? this.#findChanged() : [])
      try {
        if (!this.#backOffs.has(application)) await this.#convert(application);
      } catch (error) {
        if (!this.#isStopped)
          logger.warn({ application, err: error }, 'could not convert a project');
        this.#checked.delete(application);
        hasFailed = true;
        if (error instanceof CodedError && error.code === 'invalid_manifest')
          this.#backOffs.set(application, clock.elapsedMs() + LIMIT_BACK_OFF_MS);
      }
    this.#isChecking = false;
    check.abort();
    if (hasFailed) this.checkSoon(RETRY_DELAY_MS);
    else if (this.#isDirty) this.checkSoon();
    else if (this.#backOffs.size > 0) this.checkSoon(RETRY_DELAY_MS);
  }

  /** Records are replaced when they change, so most log entries cost only these comparisons. */
  #findChanged(): string[] {
    const { state } = this.#components.driver.core;
    const projects = listProjects(state);
    const kinds = projects.length > 0 ? ['Site', 'ValueSet', 'Namespace'] : [];
    const shared = kinds.flatMap((kind) => state.resourcesOf(kind));
    const before = this.#checked;
    this.#checked = new Map();
    return projects.flatMap((record) => {
      const specs = state.servicesOfApplication(record.name).map(currentSpecOf);
      const inUse = findEntriesInUse(state, record.name).map(({ createdAtMs }) => createdAtMs);
      const [now, old] = [[record, ...specs, ...inUse, ...shared], before.get(record.name)];
      this.#checked.set(record.name, now);
      return old?.length === now.length && now.every((one, at) => one === old[at])
        ? []
        : record.name;
    });
  }

  async #convert(application: string): Promise<void> {
    const { driver } = this.#components;
    const due = await this.convertStale(driver.core.state, application);
    const prepared = due && (await this.#components.prepare(due.request));
    const outcome = prepared?.ok ? await driver.submit(prepared.value) : prepared;
    // After a conflict, the entry that has changed the application causes another check.
    if (outcome && !outcome.ok && outcome.error.code !== 'conflict')
      throw new CodedError(outcome.error.code, outcome.error.what);
  }

  async #run<Value>(steps: ConversionSteps<Value>, signal?: AbortSignal): Promise<Value> {
    const { NODE_ARGS } = await import('./conversion-program.ts');
    const { ConversionRunner } = await import('./conversion-runner.ts');
    this.#runner ??= new ConversionRunner(this.#components, NODE_ARGS);
    if (this.#isStopped) this.#runner.stop();
    return this.#runner.run(steps, signal);
  }

  #cipher(): SecretCipher {
    const cipher = this.#components.cipher();
    if (cipher === null)
      throw new CodedError('unavailable', 'this replica cannot seal secrets yet');
    return cipher;
  }
}

function listProjects(state: OrchestratorState) {
  return state
    .resourcesOf(APPLICATION_KIND)
    .filter(({ name }) => historyOf(state, name).at(-1)?.project);
}
