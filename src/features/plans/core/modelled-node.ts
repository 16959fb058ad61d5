/**
 * A node in a rehearsal. It accepts or refuses instances with the agent's own code, but downloads
 * take no time, and a program is ready as soon as it starts, and holds no update lock.
 */
import { DesiredState } from '../../../core/agent/desired-state.ts';
import type { InstanceOnNode } from '../../../core/agent/instance-on-node.ts';
import { NodeResources } from '../../../core/agent/node-resources.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { ZERO } from '../../../core/capacity/vectors.ts';
import type {
  Assignment,
  DesiredMessage,
  InstanceReport,
} from '../../../core/model/messages/messages.ts';
import type { Summary } from '../../../core/model/messages/summary.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import { assignmentFor } from '../../../core/orchestrator/children/desired.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { DesiredUpdate } from '../../../core/uplink/uplink-session.ts';
import type { TimedReport } from './schema.ts';

export class ModelledNode {
  readonly name: string;
  readonly architecture: string;
  /** The instances that were running before the rehearsal, so that their downloads are present. */
  readonly present: readonly Assignment[];
  /** The instances that the node has accepted in the rehearsal, whether or not they started. */
  readonly accepted = new Map<string, Assignment>();
  readonly started: Assignment[] = [];
  readonly stopped: Assignment[] = [];
  readonly #context: OrchestratorContext;
  readonly #summary: Summary;
  readonly #instances = new Map<string, InstanceOnNode>();
  readonly #resources: NodeResources;
  readonly #desired: DesiredState;
  readonly #reports: Map<string, InstanceReport>;
  #active: ReadonlyMap<string, Assignment>;

  constructor(context: OrchestratorContext, name: string, summary: Summary) {
    const { clock, observations, placeValues, state } = context;
    const [{ architecture = '', lacksEngine = false, runtimes = [] } = {}] = summary.groups;
    this.name = name;
    this.architecture = architecture;
    this.#context = context;
    this.#summary = summary;
    this.#reports = new Map(observations.children.get(name)?.instances);
    // The cast is safe, because runtimes are only compared.
    const node = { name, architecture, lacksEngine, runtimes: runtimes as RuntimeName[] };
    this.#resources = new NodeResources(
      { ...node, labels: {}, position: undefined, total: summary.total },
      this.#instances,
    );
    this.#resources.taskRoom = summary.taskRoom ?? ZERO;
    this.#desired = new DesiredState(this.#instances, this.#resources, () => undefined, clock);
    const set = state
      .instancesOn(name)
      .filter(({ leaving }) => leaving === null)
      .map((instance) => assignmentFor(state, instance, placeValues));
    this.#update({
      epoch: '',
      version: state.children.get(name)?.version ?? 0,
      all: true,
      set,
      unset: [],
    });
    if (summary.free.diskBytes < this.#resources.summary().free.diskBytes)
      this.#resources.diskMeasured(summary.free.diskBytes);
    this.#active = this.#findActive();
    this.present = [...this.#active.values()].filter(({ id }) =>
      ['RUNNING', 'COMPLETED'].includes(this.#reports.get(id)?.state ?? ''),
    );
  }

  receive({ epoch, from, set, to, unset }: DesiredMessage): void {
    const added = set.filter(({ id }) => !this.#active.has(id));
    this.#update({ epoch, version: to, all: from === 0, set, unset });
    for (const { id } of added) {
      const instance = this.#instances.get(id);
      if (instance?.refusal === null) this.accepted.set(id, instance.assignment);
    }
    const [before, after] = [this.#active, this.#findActive()];
    for (const [id, one] of before) if (!after.has(id)) this.stopped.push(one);
    for (const [id, one] of after) if (!before.has(id)) this.started.push(one);
    this.#active = after;
  }

  fail(): void {
    this.stopped.push(...this.#active.values());
    this.#active = new Map();
  }

  /** Returns what has changed since the last report, which at first is the real node's. */
  takeReport(): TimedReport['report'] {
    const gone = [...this.#reports.keys()].filter((id) => !this.#instances.has(id));
    for (const id of gone) this.#reports.delete(id);
    const changed = [...this.#instances.values()]
      .map(
        (instance): InstanceReport => ({
          ...this.#reportOf(instance),
          lock: instance.assignment.closeLock && { state: 'closed' },
        }),
      )
      .filter((report) => !isEqual(report, this.#reports.get(report.id)));
    for (const report of changed) this.#reports.set(report.id, report);
    const { free } = this.#resources.summary();
    const groups = this.#summary.groups.map((one) => ({ ...one, points: [{ free, count: 1 }] }));
    const summary = { ...this.#summary, free, groups };
    return { version: this.#desired.version, changed, gone, summary };
  }

  #reportOf({ assignment, id, refusal, report }: InstanceOnNode): InstanceReport {
    const known = this.#reports.get(id);
    if (refusal) return { ...report, state: 'REFUSED', reason: refusal.reason };
    if (assignment.stop) return { ...report, state: 'STOPPED' };
    // A rehearsal repairs nothing that is broken now.
    if (known && (known.state === 'FAILED' || known.state === 'COMPLETED' || known.isDeferred))
      return known;
    if (assignment.isStaging) return { ...report, state: 'SCHEDULED_NODE', isStaged: true };
    // The load would not follow a change of the count, so the service would scale without end.
    if (known?.state === 'RUNNING') return { ...known, load: undefined, usage: undefined };
    return { ...report, state: 'RUNNING' };
  }

  #update(update: DesiredUpdate): void {
    const { nowMs } = this.#context;
    this.#desired.updateReceived(update, nowMs);
    for (const { id, isWanted } of this.#instances.values())
      if (!isWanted) this.#instances.delete(id);
    this.#desired.saveFinished(update.epoch, update.version, nowMs);
  }

  #findActive(): Map<string, Assignment> {
    const active = [...this.#instances.values()].filter(
      ({ assignment, refusal }) => !refusal && !assignment.isStaging && !assignment.stop,
    );
    return new Map(active.map(({ assignment, id }) => [id, assignment]));
  }
}
