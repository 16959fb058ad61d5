/**
 * A child cluster in a rehearsal. It collects the messages for the real cluster, and replays the
 * reports of that cluster's own rehearsal at their virtual times.
 *
 *  - plans/no-secrets: A child is sent no sealed value for a plan. The keyed digests in a spec are
 *    enough to tell whether an instance restarts.
 */

import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import { withCiphertexts } from '../../../core/model/spec/stored-spec.ts';
import type { RehearsalRequest, RehearsalResponse, RehearsedSite, TimedReport } from './schema.ts';

export const PLAN_SESSION = 'plan';

export class ModelledCluster {
  readonly messages: RehearsalRequest['messages'] = [];
  /** The path below the cluster that is lost. */
  lose: string | undefined;
  sites: readonly RehearsedSite[] = [];
  /** Why the cluster has not responded. */
  failure: string | undefined;
  /** How many responses and reports the cluster has sent. */
  ticks = 0;
  #reports: TimedReport[] = [];

  /** Returns whether the message matters, so that the cluster has to be asked again. */
  receive(afterMs: number, sent: DesiredMessage): boolean {
    // Fields are copied by name, because many of the others carry secrets.
    const { epoch, from, heartbeatMs, more, to, type, unset, unused, withdrawn } = sent;
    const { schedules } = sent;
    if (from === to && !schedules) return false;
    const set = sent.set.map((one) => ({ ...one, spec: withCiphertexts(one.spec, []) }));
    const message = {
      type,
      session: PLAN_SESSION,
      epoch,
      heartbeatMs,
      from,
      to,
      more,
      set,
      unset,
      unused,
      withdrawn,
    };
    const isIdle = this.#onlyEndsWaves(sent);
    this.messages.push({ afterMs, message: { ...message, schedules } });
    if (isIdle) return false;
    this.#reports = []; // they did not foresee this message
    return true;
  }

  /** The end of the waves changes nothing at a site that already has the release. */
  #onlyEndsWaves({ schedules, set, unset }: DesiredMessage): boolean {
    const isRegion = this.sites.some(({ path }) => path !== '');
    if (isRegion || schedules || unset.length > 0 || set.length === 0) return false;
    const earlier = this.messages.flatMap(({ message }) => message.set);
    return set.every(({ activation, id, orders, version }) => {
      const last = earlier.findLast((one) => one.id === id);
      const isSame = last?.version === version && last?.activation === activation;
      return isSame && last?.orders?.waves === 'running' && orders?.waves === 'complete';
    });
  }

  responded({ reports, sites }: RehearsalResponse): void {
    this.#reports = [...reports];
    this.sites = sites;
  }

  get nextReportAfterMs(): number {
    return this.#reports[0]?.afterMs ?? Infinity;
  }

  takeReport(afterMs: number): TimedReport['report'] | undefined {
    return this.nextReportAfterMs <= afterMs ? this.#reports.shift()?.report : undefined;
  }
}

/** Appends a report, and merges it with the previous one if both are for the same time. */
export function addReport(reports: TimedReport[], { afterMs, report }: TimedReport): void {
  const earlier = reports.at(-1)?.afterMs === afterMs ? reports.pop()?.report : undefined;
  const sites = report.sites && mergeChanges(earlier?.sites, report.sites, ({ path }) => path);
  reports.push({
    afterMs,
    report: {
      version: report.version,
      summary: report.summary ?? earlier?.summary,
      sites: sites ?? earlier?.sites,
      ...mergeChanges(earlier, report, ({ id }) => id),
    },
  });
}

interface ListChanges<Item> {
  readonly changed: Item[];
  readonly gone: string[];
}

function mergeChanges<Item>(
  earlier: ListChanges<Item> | undefined,
  { changed, gone }: ListChanges<Item>,
  keyOf: (item: Item) => string,
): ListChanges<Item> {
  const newer = new Set([...changed.map(keyOf), ...gone]);
  return {
    changed: [...(earlier?.changed ?? []).filter((one) => !newer.has(keyOf(one))), ...changed],
    gone: [...(earlier?.gone ?? []).filter((key) => !newer.has(key)), ...gone],
  };
}
