/**
 * Decides to which request an event belongs (ADR 0043). A traced request opens a trace for each
 * subject that it changes. Later events on that subject are steps of the trace, and assignments
 * carry it to clusters. An instance counts as its service.
 */
import { currentVersion } from '../../../services/rollouts/core/versions.ts';
import { remember } from '../../base/collections/remember.ts';
import { limits } from '../../base/limits/limits.ts';
import type { DesiredMessage } from '../../model/messages/messages.ts';
import { contextFromParent, type TraceContext } from '../../model/trace.ts';
import type { Changes } from './changes.ts';
import type { Command } from './commands.ts';
import { assignedVersion, type ChildState } from './records.ts';
import type { OrchestratorState } from './state.ts';

/** How long after a change the events of its subject count as its effects. */
const OPEN_MS = 5 * 60_000;

export interface OpenTrace {
  readonly context: TraceContext;
  /** When the change arrived here, or when its rollout last continued. */
  readonly sinceMs: number;
}

/** A span without an event: work has gone to a child, has arrived from the parent, or has ended. */
export interface TraceHop {
  readonly context: TraceContext;
  readonly parentSpan: string;
  readonly subject: string;
  /** The child, or null if the work stays here. */
  readonly to: string | null;
  /** What has happened, unless it is an assignment or its arrival (telemetry/no-secrets). */
  readonly name?: string;
  readonly isWarning?: boolean;
}

/** Returns the trace to which an event on this subject belongs now. */
export function traceOf(
  state: OrchestratorState,
  subject: string,
  nowMs: number,
): OpenTrace | undefined {
  if (state.traces.size === 0) return undefined;
  const key = keyOf(state, subject);
  const trace = state.traces.get(key);
  if (!trace || Math.abs(nowMs - trace.sinceMs) < OPEN_MS) return trace;
  // A download over a slow link can keep a version from running for hours.
  const service = state.services.get(nameIn(key, 'service'));
  return service && currentVersion(service)?.outcome === 'open' ? trace : undefined;
}

/** Updates the traces after the command has been applied. */
export function followTraces(
  state: OrchestratorState,
  command: Command,
  atMs: number,
  changes: Changes,
): void {
  if (command.type === 'request' && command.audit) {
    const { trace } = command.audit.sender;
    const subjects = [
      ...changes.events.map(({ partOf, subject }) => keyOf(state, partOf ?? subject)),
      ...[...changes.changedServices].map((key) => `service/${key}`),
    ];
    for (const subject of subjects)
      if (trace) open(state, subject, { context: trace, sinceMs: atMs });
      else state.traces.delete(subject);
  } else if (command.type === 'parentDesired') continueFromParent(state, command, atMs, changes);
  else if (command.type === 'decide' && state.traces.size > 0)
    for (const decision of command.decisions) {
      // A rollout reaches a site that was offline long after the request.
      if (decision.do !== 'adopt') continue;
      const subject = keyOf(state, `instance/${decision.instance}`);
      const trace = state.traces.get(subject);
      if (trace) open(state, subject, { context: trace.context, sinceMs: atMs });
    }
}

/** Adds traces to the assignments that an entry has changed. Call it before `stampVersions`. */
export function passTracesOn(
  state: OrchestratorState,
  { record, stamps }: ChildState,
  atMs: number,
  changes: Changes,
): void {
  if (record.kind !== 'cluster' || state.traces.size === 0) return;
  const versionBefore = stamps?.at(-1)?.version ?? 0;
  for (const instance of state.instancesOn(record.name)) {
    if (assignedVersion(instance) <= versionBefore) continue;
    const subject = `instance/${instance.id}`;
    const parent = traceOf(state, subject, atMs)?.context;
    const context = parent && contextBelow(state, parent, `${subject} to ${record.name}`);
    if (!parent || !context || context.span === instance.trace?.span) continue;
    instance.trace = context;
    changes.hops.push({ context, parentSpan: parent.span, subject, to: record.name });
  }
}

/** For a message to a cluster. A removed instance has a record until the cluster confirms. */
export function addTraces({ instances }: OrchestratorState, message: DesiredMessage): void {
  for (const id of [...message.set.map((one) => one.id), ...message.unset]) {
    const trace = instances.get(id)?.trace;
    if (!trace) continue;
    message.traces ??= {};
    message.traces[id] = trace;
  }
}

function continueFromParent(
  state: OrchestratorState,
  { traces = {} }: Extract<Command, { type: 'parentDesired' }>,
  atMs: number,
  changes: Changes,
): void {
  for (const [id, sent] of Object.entries(traces)) {
    const service = state.serviceOfAssignment(id);
    const assignment = service?.assignments?.get(id);
    // The parent repeats the trace with each later change of the assignment.
    if (!service || !assignment || assignment.parentSpan === sent.span) continue;
    assignment.parentSpan = sent.span;
    const subject = `service/${service.key}`;
    const context = contextBelow(state, contextFromParent(sent), subject);
    open(state, subject, { context, sinceMs: atMs });
    changes.hops.push({ context, parentSpan: sent.span, subject, to: null });
  }
}

/** Derives the id of a child span, so that all replicas arrive at the same one. */
export function contextBelow(
  state: OrchestratorState,
  parent: TraceContext,
  name: string,
): TraceContext {
  const span = state.hash(`${parent.span} ${name}`).slice(0, 16);
  return { id: parent.id, span, user: parent.user };
}

function open({ traces }: OrchestratorState, subject: string, trace: OpenTrace): void {
  remember(traces, subject, trace, limits.tracedSubjects);
}

function keyOf(state: OrchestratorState, subject: string): string {
  const instance = state.instances.get(nameIn(subject, 'instance'));
  return instance ? `service/${instance.service}` : subject;
}

/** Returns `web` for `service/web`, and an empty string for a subject of another kind. */
function nameIn(subject: string, kind: string): string {
  return subject.startsWith(`${kind}/`) ? subject.slice(kind.length + 1) : '';
}
