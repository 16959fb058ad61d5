/** What held children and refused machines have told this replica since it started. */

import { must } from '../../../core/base/assert.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import type { InventoryItem, KeptSettings } from '../../../core/model/messages/inventory.ts';
import type { Hello, Report, UpMessage } from '../../../core/model/messages/messages.ts';
import { storedSpecSchema } from '../../../core/model/spec/stored-spec.ts';
import { parseBounded } from '../../../core/model/validation.ts';
import { hasKeyEnded } from '../../../core/orchestrator/access/revocations.ts';
import { subjectOf } from '../../../core/orchestrator/children/children.ts';
import { withoutChanges } from '../../../core/orchestrator/children/desired.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import { recoveryLimits } from './limits.ts';
import type { UnknownMember } from './schema.ts';
import { recoveryOf } from './state.ts';

export interface Inventory {
  readonly key: string;
  readonly hello: Hello;
  readonly items: InventoryItem[];
  revocations: readonly string[];
  settings?: KeptSettings | undefined;
  length: number;
}

export class HeldChildren {
  readonly #context: OrchestratorContext;
  readonly #arriving = new Map<string, Inventory>();
  /** An inventory outlasts its connection, because a held child gets no new assignments. */
  readonly #complete = new Map<string, Inventory>();
  readonly #refused = new Map<string, UnknownMember>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    context.feed.subscribe({
      childChanged: (name) => {
        if (context.state.children.get(name)?.record.isHeld) return;
        this.#arriving.delete(name);
        this.#complete.delete(name);
      },
    });
  }

  inventoryOf({ record }: ChildState): Inventory | undefined {
    const inventory = this.#complete.get(record.name);
    return inventory?.key === record.publicKeyFingerprint ? inventory : undefined;
  }

  get unknownMembers(): UnknownMember[] {
    const { state } = this.#context;
    return [...this.#refused.values()].filter(
      (one) =>
        state.children.get(one.name)?.record.publicKeyFingerprint !== one.publicKeyFingerprint &&
        !hasKeyEnded(state, one),
    );
  }

  childRefused({ kind, name, publicKeyFingerprint }: UnknownMember): void {
    const isRestored = recoveryOf(this.#context.state).restore !== undefined;
    if (isRestored && this.#refused.size < recoveryLimits.unknownMembers)
      this.#refused.set(publicKeyFingerprint, { kind, name, publicKeyFingerprint });
  }

  messageReceived(child: string, message: UpMessage): void {
    const member = must(this.#context.state.children.get(child), `child ${child}`);
    if (message.type === 'report') {
      this.#partReceived(member, message);
      return;
    }
    const key = member.record.publicKeyFingerprint;
    this.#arriving.set(child, { key, hello: message, items: [], revocations: [], length: 0 });
    this.#requestPart(child, message.session, 0);
  }

  #partReceived(member: ChildState, report: Report): void {
    const { inventory: part, revocations = [], sequence, session } = report;
    const child = member.record.name;
    const inventory = this.#arriving.get(child);
    if (!part || inventory?.hello.session !== session) return;
    if (sequence !== inventory.items.length + 1) return; // the broker has repeated a part
    inventory.length += JSON.stringify(part).length;
    inventory.revocations = revocations;
    inventory.settings = part.settings;
    for (const item of part.items) {
      const spec = parseBounded(tolerant(storedSpecSchema), item.spec).data;
      if (!spec || inventory.length > recoveryLimits.inventoryLength) {
        this.#arriving.delete(child);
        this.#warn(member, 'stays held: its list of assignments is invalid or too large');
        return;
      }
      inventory.items.push({ ...item, spec });
    }
    if (!part.isLast) {
      this.#requestPart(child, session, inventory.items.length);
      return;
    }
    this.#arriving.delete(child);
    this.#complete.set(child, inventory);
    this.#warn(member, 'connected, but held after the restore; see tendril restore diff');
  }

  #requestPart(child: string, session: string, inventoryFrom: number): void {
    const { nowMs, observations, state } = this.#context;
    const empty = withoutChanges(state, observations.getOrCreate(child, nowMs), session);
    // With `more`, a node does not resume the instances that wait for their parent's response.
    const message = { ...empty, more: true, isTimingOnly: true, inventoryFrom } as const;
    this.#context.emit({ type: 'sendToChild', child, message });
  }

  #warn(member: ChildState, message: string): void {
    const event = { level: 'warning', subject: subjectOf(member), message } as const;
    if (!this.#context.hasEvent(event, 0)) this.#context.addEvent(event);
  }
}
