/**
 * The invariants of a deployment, checked after each event:
 *
 *  - The `state/` invariants of every orchestrator's state (core/orchestrator/state/state.ts).
 *  - The `decisions/` invariants of its decision records
 *    (services/scheduling/core/decision-chain.ts).
 *  - A committed entry never changes, and a replay of all entries leads to the present state.
 *  - An instance is created once, and runs on one machine at a time.
 *  - A client that watches an orchestrator sees only valid changes of state, and no change is
 *    missing.
 */
import { isEqual } from '../../core/base/equal.ts';
import { canFollow, type InstanceState } from '../../core/model/instance-state.ts';
import { apply } from '../../core/orchestrator/state/apply.ts';
import { decodeCommand } from '../../core/orchestrator/state/commands.ts';
import { assertState, OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { childView, instanceView } from '../../core/orchestrator/views/views.ts';
import type {
  ChangedView,
  OrchestratorDriver,
} from '../../drivers/orchestrator/orchestrator-driver.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { LogEntry } from '../../ports/log.ts';
import { LOOP_WARNING } from '../../services/reconcile/core/loop-back-off.ts';
import { serviceView } from '../../services/reconcile/core/service-views.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { OrchestratorMachine } from '../node-machine.ts';
import { checkRestoredState } from '../restored-state.ts';
import type { Host } from '../runtime.ts';
import type { DeploymentWorld } from './deployment-world.ts';

/** The data that the checks of an orchestrator need. */
interface OrchestratorRecord {
  /** Over all its processes. */
  readonly entries: string[];
  checkedIndex: number;
  /** The last decision record that was checked. */
  checkedTip: string;
  /** How often its clock had been read when its placer was checked. */
  checkedClockReads: number;
  /** The views that a client of the present process has seen. */
  states: Map<string, InstanceState>;
  views: Map<string, string>;
}

const decoder = new TextDecoder();

/** The check of the placer takes as long as all else that an event causes. */
export const EVENTS_PER_PLACER_CHECK = 8;
/** While a deployment is idle, only time can change a placer. */
const EVENTS_PER_IDLE_CHECK = 64;

export class DeploymentCheckers {
  isIdle = false;
  /** How many log entries have raised or resolved alerts, at any orchestrator. */
  alertEntries = 0;
  readonly #world: DeploymentWorld;
  readonly #records = new Map<OrchestratorMachine, OrchestratorRecord>();
  #events = 0;
  #loop: string | null = null;

  constructor(world: DeploymentWorld) {
    this.#world = world;
  }

  committed(machine: OrchestratorMachine, { index, data }: LogEntry): void {
    const { entries } = this.#recordOf(machine);
    const text = decoder.decode(data);
    const known = entries[index - 1];
    if (known === text) return;
    if (known !== undefined)
      throw new SimulationFailure(`${machine.name}: entry ${index} has changed`);
    if (entries.length !== index - 1)
      throw new SimulationFailure(`${machine.name}: entry ${index} follows ${entries.length}`);
    entries.push(text);
    if (text.includes('"command":{"type":"alert"')) this.alertEntries += 1;
    machine.note(`commits ${index}: ${text.slice(0, 1_000)}`);
  }

  started(machine: OrchestratorMachine, driver: OrchestratorDriver): void {
    Object.assign(this.#recordOf(machine), newRecord(this.#recordOf(machine).entries));
    driver.watch({
      changed: (changes) => {
        for (const change of changes) this.#changed(machine, driver, change);
      },
      happened: ({ message, subject }) => {
        if (message === LOOP_WARNING) this.#loop = `${machine.name}: ${subject} is in a loop`;
      },
    });
  }

  checkStart(host: Host, id: string): void {
    const parentOf = (name: string): string =>
      name.includes('/') ? name.slice(0, name.indexOf('/')) : 'root';
    for (const node of this.#world.nodes) {
      if (node.host === host || parentOf(node.name) !== parentOf(host.name)) continue;
      if (node.host.instances.get(id)?.isRunning)
        throw new SimulationFailure(`${id} starts on ${host.name}, but runs on ${node.name}`);
    }
  }

  checkAfterEvent(): void {
    if (this.#loop !== null) throw new SimulationFailure(this.#loop);
    this.#events += 1;
    const interval = this.isIdle ? EVENTS_PER_IDLE_CHECK : EVENTS_PER_PLACER_CHECK;
    for (const [machine, record] of this.#records) {
      const core = machine.driver?.core;
      if (!core) continue;
      // A driver reads its clock for each input, so without that its placer has not changed.
      const { reads } = machine.clock;
      if (this.#events % interval === 0 && reads !== record.checkedClockReads) {
        record.checkedClockReads = reads;
        core.assertPlacer();
      }
      if (core.logPosition.index === record.checkedIndex) continue;
      record.checkedIndex = core.logPosition.index;
      assertState(core.state);
      const { tip } = core.state.decisions;
      if (tip.hash === record.checkedTip) continue;
      record.checkedTip = tip.hash;
      const { problem } = core.state.decisions.verify(core.state.firstEpoch);
      if (problem)
        throw new SimulationFailure(`${machine.name}: decision ${problem.number} ${problem.what}`);
    }
  }

  /** Compares the present state with a replay of all entries. */
  checkReplay(machine: OrchestratorMachine): void {
    const core = machine.driver?.core;
    if (!core) return;
    const state = new OrchestratorState(sha256);
    const created = new Set<string>();
    for (const text of this.#recordOf(machine).entries.slice(0, core.logPosition.index)) {
      const logged = decodeCommand(text);
      apply(state, logged);
      const { command } = logged;
      for (const decision of command.type === 'decide' ? command.decisions : []) {
        if (decision.do !== 'create' || !state.instances.has(decision.id)) continue;
        if (created.has(decision.id))
          throw new SimulationFailure(`${machine.name}: instance ${decision.id} is created twice`);
        created.add(decision.id);
      }
    }
    checkRestoredState(core.state);
    const [replayed, present] = [JSON.stringify(state), JSON.stringify(core.state)];
    // A restored snapshot can have the same fields in another order.
    if (replayed !== present && !isEqual(JSON.parse(replayed), JSON.parse(present)))
      throw new SimulationFailure(
        `${machine.name}: a replay leads to another state\nreplay  ${replayed}\npresent ${present}`,
      );
  }

  /** Compares the views that a client has seen with the present ones. */
  checkWatch(machine: OrchestratorMachine): void {
    const { driver } = machine;
    if (!driver) return;
    const { services, instances, children } = driver.core.state;
    const present = [
      ...[...services.keys()].map((name) => ({ kind: 'service' as const, name })),
      ...[...instances.keys()].map((name) => ({ kind: 'instance' as const, name })),
      ...[...children.keys()].map((name) => ({ kind: 'child' as const, name })),
    ];
    const { views } = this.#recordOf(machine);
    for (const change of present) {
      const seen = views.get(`${change.kind}/${change.name}`);
      const view = viewOf(machine, driver, change);
      if (seen !== undefined && seen !== view)
        throw new SimulationFailure(
          `${machine.name}: a watch has missed a change of ${change.name}\n${difference(seen, view ?? '')}`,
        );
    }
  }

  #changed(machine: OrchestratorMachine, driver: OrchestratorDriver, change: ChangedView): void {
    const { states, views } = this.#recordOf(machine);
    const { kind, name } = change;
    const view = viewOf(machine, driver, change);
    if (view === null) views.delete(`${kind}/${name}`);
    else views.set(`${kind}/${name}`, view);
    if (kind !== 'instance') return;
    const instance = driver.core.state.instances.get(name);
    const context = driver.core.viewContext(machine.clock.nowMs());
    const state: InstanceState = instance ? instanceView(instance, context).state : 'TERMINATED';
    const before = states.get(name);
    if (before !== undefined && !canFollow(before, state))
      throw new SimulationFailure(`${machine.name} shows ${name} as ${state} after ${before}`);
    if (instance) states.set(name, state);
    else states.delete(name);
  }

  #recordOf(machine: OrchestratorMachine): OrchestratorRecord {
    const record = this.#records.get(machine) ?? newRecord([]);
    this.#records.set(machine, record);
    return record;
  }
}

function newRecord(entries: string[]): OrchestratorRecord {
  return {
    entries,
    checkedIndex: 0,
    checkedTip: '',
    checkedClockReads: 0,
    states: new Map(),
    views: new Map(),
  };
}

/** A view as text, without what each heartbeat changes. A watch does not send these changes. */
function viewOf(
  machine: OrchestratorMachine,
  { core }: OrchestratorDriver,
  { kind, name }: ChangedView,
): string | null {
  const { children, services, instances } = core.state;
  const context = core.viewContext(machine.clock.nowMs());
  if (kind === 'child')
    return children.has(name)
      ? JSON.stringify({ ...childView(name, context), lastHeardMs: 0, use: undefined })
      : null;
  const service = kind === 'service' && services.get(name);
  if (service) return JSON.stringify(serviceView(service, context));
  const instance = kind === 'instance' && instances.get(name);
  return instance ? JSON.stringify(instanceView(instance, context)) : null;
}

/** Both texts, from a little before their first difference. */
function difference(seen: string, present: string): string {
  let at = 0;
  while (at < seen.length && seen[at] === present[at]) at += 1;
  const from = Math.max(0, at - 80);
  return `seen    ${seen.slice(from, at + 300)}\npresent ${present.slice(from, at + 300)}`;
}
