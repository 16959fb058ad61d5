/**
 * Collects a child's usage readings between two reports. A frugal link reports less often than the
 * child measures, so it sends the mean CPU usage of the whole period and the latest other figures.
 */
import { isFrugal } from '../model/messages/heartbeat.ts';
import type { Report } from '../model/messages/messages.ts';
import { type NodeUse, READING_MS } from '../model/messages/node-use.ts';
import type { ChildReadings, Reading } from '../model/messages/readings.ts';

export class ReadingBatch {
  #lastUse: NodeUse | undefined;
  #lastReadings: ChildReadings | undefined;
  #cpus: number[] = [];
  /** The unsent readings, at most one for each minute. */
  readonly #readings = new Map<number, ChildReadings>();
  #sentAtMs = Number.NEGATIVE_INFINITY;
  /** What the last readings that were sent were about. */
  #sentSubjects = '';

  /** Notes the child's latest readings. Those that are unchanged are ignored. */
  add(use: NodeUse | undefined, readings: ChildReadings | undefined, nowMs: number): void {
    if (use && use !== this.#lastUse) this.#cpus.push(use.cpu);
    if (readings && readings !== this.#lastReadings)
      this.#readings.set(Math.floor(nowMs / READING_MS), readings);
    this.#lastUse = use;
    this.#lastReadings = readings;
  }

  /** Moves the readings that are due into the report. */
  moveTo(report: Report, heartbeatMs: number, nowMs: number): void {
    if (this.#lastUse && this.#cpus.length > 0)
      report.use = { ...this.#lastUse, cpu: meanOf(this.#cpus) };
    this.#cpus = [];
    if (!this.#lastReadings || this.#readings.size === 0) return;
    // A cluster adds up its readings several times a minute, but only a first reading is urgent.
    const { instances, total } = this.#lastReadings;
    const subjects = [total !== undefined, ...instances.map(({ id }) => id)].join();
    const isRecent = Math.abs(nowMs - this.#sentAtMs) < READING_MS;
    if (isFrugal(heartbeatMs) && isRecent && subjects === this.#sentSubjects) return;
    this.#sentSubjects = subjects;
    const all = [...this.#readings.values()];
    report.readings = isFrugal(heartbeatMs) ? withMeanCpu(this.#lastReadings, all) : all.at(-1);
    this.#readings.clear();
    this.#sentAtMs = nowMs;
  }
}

function withMeanCpu(latest: ChildReadings, all: readonly ChildReadings[]): ChildReadings {
  const byId = all.map(({ instances }) => new Map(instances.map((one) => [one.id, one])));
  const averaged = <R extends Reading>(reading: R, series: readonly (Reading | undefined)[]) => ({
    ...reading,
    cpuMilli: meanOf(series.flatMap((one) => one?.cpuMilli ?? [])),
    loadPercent: Math.round(reading.loadPercent),
  });
  const totals = all.map(({ total }) => total);
  const seriesOf = (id: string) => byId.map((minute) => minute.get(id));
  return {
    ...(latest.total && { total: averaged(latest.total, totals) }),
    instances: latest.instances.map((one) => averaged(one, seriesOf(one.id))),
  };
}

function meanOf(values: readonly number[]): number {
  return Math.round(values.reduce((sum, value) => sum + value, 0) / values.length);
}
