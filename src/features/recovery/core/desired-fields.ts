/**
 * Compares the desired state of a held child, apart from its assignments, field by field.
 *
 *  - restore/no-unseen-field: A new field of the desired state does not compile until the review
 *    compares it, or `UncomparedField` says why it does not.
 */
import { isEqual } from '../../../core/base/equal.ts';
import type { KeptSettings } from '../../../core/model/messages/inventory.ts';
import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import { digestOfEntries, readableBy } from '../../../core/orchestrator/access/access-sender.ts';
import { accessIndexOf } from '../../../core/orchestrator/access/access-state.ts';
import { imageRetentionOf } from '../../../core/orchestrator/children/cleanup.ts';
import { wantedContents } from '../../../core/orchestrator/children/node-contents.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import { featureProgramsOn } from '../../../core/orchestrator/state/queries.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import {
  InheritedLinks,
  isMetered,
  linksByRegion,
} from '../../../services/links/core/declared-links.ts';
import {
  MaintenanceState,
  schedulesByChild,
} from '../../../services/maintenance/core/schedules.ts';
import { activeExportOf, InheritedExport } from '../../telemetry/core/exports.ts';
import type { Inventory } from './held-children.ts';

export interface ComparedChild {
  readonly context: OrchestratorContext;
  readonly member: ChildState;
  readonly inventory: Inventory;
}

type UncomparedField =
  // These carry the assignments and the revocations, which the review compares one by one.
  | ('set' | 'packed' | 'unset' | 'withdrawn' | 'unused' | 'revocations')
  // These depend on where instances run, which the restored state does not know yet.
  | ('published' | 'directory' | 'siblings' | 'handover')
  // A child has no lasting copy of these, or they change while it is offline.
  | ('diskQuotas' | 'heartbeatMs' | 'formation' | 'gossip')
  // These steer the session.
  | ('type' | 'session' | 'epoch' | 'from' | 'to' | 'more' | 'nextPart' | 'inventoryFrom')
  | ('isTimingOnly' | 'traces' | 'clockMs' | 'orchestrators' | 'rotateKey');

type CompareField = (child: ComparedChild, kept: unknown) => string[];

/** Compares a field that each message replaces as a whole. */
function whole(
  text: string,
  wanted: (state: OrchestratorState, child: string) => unknown,
): CompareField {
  return ({ context, member }, kept) =>
    kept === undefined || isEqual(kept, wanted(context.state, member.record.name)) ? [] : [text];
}

const FIELDS: Record<Exclude<keyof DesiredMessage, UncomparedField>, CompareField> = {
  contents: compareContents,
  tasks: compareTasks,
  access: compareAccess,
  labels: whole('its labels change', (state, child) => state.children.get(child)?.labels ?? {}),
  imageRetentionMs: whole('the cleanup of unused images changes', imageRetentionOf),
  isMetered: whole('its link changes between metered and unmetered', isMetered),
  siteLinks: whole(
    'the link settings of its sites change',
    (state, child) => linksByRegion(state).get(child) ?? [],
  ),
  schedules: whole(
    'maintenance windows change',
    (state, child) => schedulesByChild(state).get(child) ?? [],
  ),
  exports: whole(
    'the export of telemetry changes',
    (state) => activeExportOf(state)?.settings ?? null,
  ),
};

export function compareFields(child: ComparedChild): string[] {
  const kept: Record<string, unknown> = child.inventory.settings ?? {};
  return Object.entries(FIELDS).flatMap(([field, compare]) => compare(child, kept[field]));
}

/** The fields that a site has in its own log. */
export function storedSettingsOf(state: OrchestratorState): KeptSettings {
  return {
    imageRetentionMs: state.parentImageRetentionMs,
    siteLinks: state.part(InheritedLinks).toJSON(),
    schedules: state.part(MaintenanceState).schedules,
    exports: state.part(InheritedExport).current?.settings ?? null,
  };
}

function compareAccess({ context: { state }, inventory, member }: ComparedChild): string[] {
  const entries = accessIndexOf(state).entriesFor(member.record.name);
  const wanted = digestOfEntries(state, readableBy(inventory.hello, entries));
  const isSame = member.record.kind === 'node' || wanted === inventory.hello.access;
  return isSame ? [] : ['users, their tokens or their roles change'];
}

function compareContents({ context, inventory: { hello }, member }: ComparedChild): string[] {
  const present = new Map(hello.contents?.map(({ digest, id }) => [id, digest]));
  const wanted = wantedContents(context.state, member, {
    summary: hello.summary,
    sentContents: present,
  });
  return [...new Set([...present.keys(), ...wanted.keys()])].flatMap((id) => {
    if (wanted.get(id)?.digest === present.get(id)) return [];
    const change = !wanted.has(id) ? 'removed' : present.has(id) ? 'replaced' : 'added';
    return `the files of ${id.toLowerCase().replace('/', ' ')} are ${change}`;
  });
}

function compareTasks({ context, inventory, member }: ComparedChild): string[] {
  const { tasks = [] } = inventory.hello;
  const wanted = new Set(featureProgramsOn(context.state, member.record.name).map(({ id }) => id));
  const present = new Set(tasks.map(({ id }) => id));
  return [
    ...tasks.flatMap(({ id, outcome }) =>
      outcome || wanted.has(id) ? [] : `task attempt ${id} stops`,
    ),
    ...[...wanted].flatMap((id) => (present.has(id) ? [] : `task attempt ${id} may run again`)),
  ];
}
