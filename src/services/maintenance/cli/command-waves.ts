/**
 * Takes a command that maintains machines through waves and windows (ADR 0045). It stores nothing:
 * the machines show what has been done and when, so a second run continues the first.
 */
import { formatTime } from '../../../cli/output/age.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { Labels } from '../../../core/model/labels.ts';
import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import type { RolloutPolicy, Wave } from '../../../core/model/rollouts/policy.ts';
import type { PlannedWave } from '../../waves/core/waves.ts';
import { assignWaves, judgeWave } from '../../waves/core/waves.ts';

export type SiteAttempt =
  /** `ageMs` is the time since the last of its nodes has restarted. */
  | { readonly type: 'succeeded'; readonly ageMs: number }
  | { readonly type: 'pending'; readonly hold: MachineHold }
  | { readonly type: 'failed' | 'unavailable' };

/** One attempt at some sites. A site without an outcome counts as unavailable. */
export interface WavePass {
  readonly sites: readonly string[];
  record(site: string, outcome: SiteAttempt): void;
  /** Whether too many sites have failed, so that no further one may begin. */
  isHalted(): boolean;
}

export interface CommandWavesComponents {
  readonly attempt: (pass: WavePass) => Promise<void>;
  /** The sites that are offline or unhealthy. */
  readonly findSetbacks: () => Promise<ReadonlyMap<string, 'failed' | 'unavailable'>>;
  readonly say: (line: string) => void;
  readonly nowMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

export interface WavesHalt {
  readonly reason: string;
  readonly hint: string;
}

/** How soon a site is tried again if nothing says when its wait ends. */
const RETRY_MS = 60_000;
/** Each attempt costs traffic, but a site's window may be changed meanwhile. */
const RETRY_MAX_MS = 600_000;
/** The site's clock may be behind this one. */
const RETRY_MIN_MS = 5_000;

/** Shares refer to all sites, so a site's wave does not depend on which others are targets. */
export function divideTargets(
  policy: RolloutPolicy,
  labelsBySite: ReadonlyMap<string, Labels>,
  targets: readonly string[],
): PlannedWave[] {
  return assignWaves(policy, labelsBySite).map(({ selectsNone = false, sites, wave }) => ({
    wave,
    sites: sites.filter((site) => targets.includes(site)),
    selectsNone,
  }));
}

/** Resolves with the reason if it stops before the end. */
export async function runWaves(
  components: CommandWavesComponents,
  waves: readonly PlannedWave[],
  approved: readonly string[],
): Promise<WavesHalt | null> {
  for (const [index, { selectsNone, sites, wave }] of waves.entries()) {
    const { approval, name } = wave;
    // waves/no-silent-skip
    if (selectsNone && !approved.includes(name)) {
      const hint = `correct its selector, or skip the wave with --approve ${name}`;
      return { reason: `wave ${name} selects no site that has ever connected`, hint };
    }
    if (approval === 'manual' && !approved.includes(name)) {
      const hint = `run the command again, and add --approve ${name}`;
      return { reason: `wave ${name} needs approval`, hint };
    }
    if (waves.length > 1)
      components.say(`wave ${name}: ${listNames(sites.map(nameOfSite)) || 'no sites'}`);
    const run = new WaveRun(components, wave, sites);
    if (await run.finish(index < waves.length - 1)) continue;
    const reason = `stopped after a failure at ${listNames(run.sitesWith('failed').map(nameOfSite))}`;
    return { reason, hint: 'fix the cause, then run the command again' };
  }
  return null;
}

function nameOfSite(path: string): string {
  return path || 'the root';
}

class WaveRun {
  readonly #components: CommandWavesComponents;
  readonly #wave: Wave;
  readonly #outcomes = new Map<string, SiteAttempt>();
  /** When each unfinished site is tried next. */
  readonly #dueAtMs: Map<string, number>;
  readonly #said = new Set<string>();
  #changedAtMs = Number.NEGATIVE_INFINITY;

  constructor(components: CommandWavesComponents, wave: Wave, sites: readonly string[]) {
    this.#components = components;
    this.#wave = wave;
    this.#dueAtMs = new Map(sites.map((site) => [site, 0]));
  }

  /** Resolves with whether the wave has succeeded. */
  async finish(hasNext: boolean): Promise<boolean> {
    const { nowMs, sleep } = this.#components;
    while (this.#dueAtMs.size > 0) {
      await this.#attemptDue();
      if (hasNext && this.#verdict === 'succeeded') await this.#soak();
      if (this.#verdict !== 'pending') break;
      if (this.sitesWith('pending').length === 0) {
        const names = listNames(this.sitesWith('unavailable').map(nameOfSite));
        this.#sayOnce(
          `wave ${this.#wave.name}: too few sites have succeeded; waiting for ${names}`,
        );
      }
      await sleep(Math.max(0, Math.min(...this.#dueAtMs.values()) - nowMs()));
    }
    return this.#verdict === 'succeeded';
  }

  sitesWith(type: SiteAttempt['type']): string[] {
    return [...this.#outcomes].filter(([, one]) => one.type === type).map(([site]) => site);
  }

  get #verdict() {
    return judgeWave(this.#wave, {
      succeeded: this.sitesWith('succeeded').length,
      failed: this.sitesWith('failed').length,
      pending: this.sitesWith('pending').length,
      unavailable: this.sitesWith('unavailable').length,
    });
  }

  async #attemptDue(): Promise<void> {
    const { attempt, nowMs } = this.#components;
    // Sites that are due at nearly the same time share a pass, which keeps their order.
    const sites = [...this.#dueAtMs].flatMap(([site, atMs]) =>
      atMs < nowMs() + RETRY_MIN_MS / 2 ? [site] : [],
    );
    for (const site of sites) this.#record(site, { type: 'unavailable' });
    await attempt({
      sites,
      record: (site, outcome) => this.#record(site, outcome),
      isHalted: () => this.#verdict === 'failed',
    });
  }

  #record(site: string, outcome: SiteAttempt): void {
    const nowMs = this.#components.nowMs();
    this.#outcomes.set(site, outcome);
    if (outcome.type === 'pending') {
      const { reason, untilMs } = outcome.hold;
      const waitMs = untilMs === undefined ? RETRY_MS : Math.max(untilMs - nowMs, RETRY_MIN_MS);
      this.#dueAtMs.set(site, nowMs + Math.min(waitMs, RETRY_MAX_MS));
      const until = untilMs === undefined ? '' : `\n  until ${formatTime(untilMs)}`;
      this.#sayOnce(`${nameOfSite(site)}: ${reason}${until}`);
    } else if (outcome.type === 'unavailable') this.#dueAtMs.set(site, nowMs + RETRY_MS);
    else this.#dueAtMs.delete(site);
    if (outcome.type === 'succeeded')
      this.#changedAtMs = Math.max(this.#changedAtMs, nowMs - outcome.ageMs);
  }

  async #soak(): Promise<void> {
    const { findSetbacks, nowMs, say, sleep } = this.#components;
    const { name, soak } = this.#wave;
    if (soak === 0) return;
    const untilMs = this.#changedAtMs + soak;
    if (untilMs > nowMs()) say(`wave ${name}: soaking until ${formatTime(untilMs)}`);
    while (untilMs > nowMs()) await sleep(Math.min(untilMs - nowMs(), RETRY_MAX_MS));
    for (const [site, type] of await findSetbacks()) {
      if (this.#outcomes.get(site)?.type !== 'succeeded') continue;
      say(`${site}: is ${type === 'failed' ? 'unhealthy' : 'offline'} after the soak time`);
      this.#record(site, { type });
    }
  }

  #sayOnce(line: string): void {
    if (!this.#said.has(line)) this.#components.say(line);
    this.#said.add(line);
  }
}
