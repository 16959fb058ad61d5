/**
 * Debug sessions: `exec`, `cp`, `port-forward` and `node shell` (ADR 0043). A client
 * opens a WebSocket at the API, and each level opens a stream to the next one.
 * docs/how-to/debugging.md describes the messages.
 */

import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import { replaceUnprintable } from '../../../core/model/messages/unprintable.ts';
import { traceContextSchema } from '../../../core/model/trace.ts';
import type { RecordedAction } from '../../../core/model/views/audit.ts';

/** The only paths at which a user may upgrade a connection. */
export const DEBUG_PATH = /^\/v1\/(?:clusters\/[^/]+\/api\/)*debug\//;
/** Marks a stream of a tunnel as a debug session. Contains its `DebugOrder`. */
export const DEBUG_HEADER = 'tendril-debug';

const text = z.string().check(z.regex(/^[^\0]*$/, 'must not contain a NUL character'));
export const debugPathSchema = text.check(z.minLength(1));
export const debugCommandSchema = z.array(text).check(z.minLength(1));
export const terminalTypeSchema = z.string().check(z.regex(/^[\w.+-]{1,64}$/));

const cells = z.int().check(z.minimum(1), z.maximum(65_535));
const terminalSize = { rows: cells, columns: cells };
const terminalSchema = z.object({ ...terminalSize, type: terminalTypeSchema });

const debugActionSchema = z.discriminatedUnion('type', [
  z.object({
    type: z.literal('exec'),
    command: debugCommandSchema,
    hasInput: z.boolean(),
    terminal: z.optional(terminalSchema),
  }),
  /** Runs on the node itself. Without a command, it starts a login shell. */
  z.object({
    type: z.literal('shell'),
    command: z.optional(debugCommandSchema),
    hasInput: z.boolean(),
    terminal: z.optional(terminalSchema),
  }),
  z.object({ type: z.literal('download'), path: debugPathSchema }),
  /** `name` is the name that the copy gets if `path` is a folder. */
  z.object({ type: z.literal('upload'), path: debugPathSchema, name: debugPathSchema }),
  /** `port` is a name or a number. A dry run only checks that the instance has this port. */
  z.object({ type: z.literal('forward'), port: z.optional(text), isDryRun: z.boolean() }),
]);
export type DebugAction = z.output<typeof debugActionSchema>;

/**
 * What an orchestrator requests of a child. `instance` is the instance's id at that orchestrator,
 * or the node's name for a shell.
 */
export const debugOrderSchema = z.object({
  instance: z.string(),
  /** Who requested the session, for events: `token k3x9`. */
  actor: z.string().check(z.regex(/^[ -~]{1,400}$/)),
  action: debugActionSchema,
  /**
   * The user's host permissions in the instance's namespace. The orchestrator of the node checks
   * them, because only it knows which version runs there.
   */
  hostPermissions: z.optional(z.array(z.string())),
  /**
   * The path to the child from the orchestrator that the user has addressed, such as `south/ulm`.
   */
  path: z.optional(z.string()),
  /** Only an instance at this site may be chosen. Empty for the receiver's own nodes. */
  site: z.optional(z.string()),
  trace: z.optional(z.object(traceContextSchema.shape)),
});
export type DebugOrder = z.output<typeof debugOrderSchema>;

export const debugControlSchema = z.discriminatedUnion('type', [
  // Sent from the client to the node.
  z.object({ type: z.literal('resize'), ...terminalSize }),
  // Sent in both directions.
  z.object({ type: z.literal('heartbeat') }),
  // The following messages are sent to the client, in this order. A session ends with `exited` or
  // `failed`.
  /** Each orchestrator on the way sends one. The last one has the complete path to the node. */
  z.object({ type: z.literal('chosen'), instance: z.string(), path: z.optional(z.string()) }),
  /** For an upload, `name` is the first segment of each path in the archive. */
  z.object({ type: z.literal('opened'), name: z.optional(z.string()) }),
  z.object({ type: z.literal('exited'), exitCode: z.int().check(z.minimum(0), z.maximum(255)) }),
  z.object({ type: z.literal('failed'), code: z.string(), problem: z.string() }),
]);
export type DebugControl = z.output<typeof debugControlSchema>;

/**
 * Describes the action for an event. A command's arguments are left out, because they may contain a
 * secret and viewers can read events.
 */
export function describeAction(action: DebugAction): string {
  const shown = (given: string) =>
    replaceUnprintable(given, () => '?')
      .replace(/[\t\n]/g, '?')
      .slice(0, limits.reasonLength);
  switch (action.type) {
    case 'exec':
      return `exec ${shown(programOf(action.command))}`;
    case 'shell':
      return action.command ? `shell ${shown(programOf(action.command))}` : 'shell';
    case 'download':
      return `cp from ${shown(action.path)}`;
    case 'upload':
      return `cp to ${shown(action.path)}`;
    case 'forward':
      return `port-forward to ${action.port ? `port ${shown(action.port)}` : 'the first port'}`;
  }
}

export function auditedAs(action: DebugAction): Omit<RecordedAction, 'subject'> {
  switch (action.type) {
    case 'exec':
      return { action: 'exec', details: { program: programOf(action.command) } };
    case 'shell':
      return {
        action: 'shell',
        details: action.command ? { program: programOf(action.command) } : {},
      };
    case 'download':
      return { action: 'cp', details: { from: action.path } };
    case 'upload':
      return { action: 'cp', details: { to: action.path } };
    case 'forward':
      return { action: 'port-forward', details: action.port ? { port: action.port } : {} };
  }
}

function programOf(command: readonly string[]): string {
  return command[0]?.split(/\s/, 1)[0] ?? '';
}
