/** How the nodes of a site learn to connect to each other directly (ADR 0040). */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { MessageFeature } from '../../../core/model/messages/feature-fields.ts';

const identifier = boundedString(512);
/** The node at the other end: its id from `idOfChild`, and the fingerprint of its current key. */
const peerFields = { node: identifier, key: identifier };
const nodesSchema = z.array(identifier).check(maxItems(limits.directoryEntries));
const addressSchema = z.strictObject({
  host: boundedString(253),
  port: z.int().check(z.minimum(1), z.maximum(65_535)),
});
export type PeerAddress = z.output<typeof addressSchema>;

/** Admits another node to the instance `target` on this node. */
const ticketSchema = z.strictObject({ ...peerFields, target: identifier });
export type Ticket = z.output<typeof ticketSchema>;

/** The instance `client` on this node uses `service`, of which `target` runs on another node. */
const entrySchema = z.strictObject({
  ...peerFields,
  client: identifier,
  service: identifier,
  target: identifier,
  /** Absent if the other node does not listen, or the orchestrator has not heard from it. */
  address: z.optional(addressSchema),
});
export type DirectoryEntry = z.output<typeof entrySchema>;

export const directorySchema = z.strictObject({
  entries: z.array(entrySchema).check(maxItems(limits.directoryEntries)),
  tickets: z.array(ticketSchema).check(maxItems(limits.directoryEntries)),
  /** The peers in the node's `unlisted` report that are no longer members. */
  removed: z.optional(nodesSchema),
});
export type Directory = z.output<typeof directorySchema>;
export const EMPTY_DIRECTORY: Directory = { entries: [], tickets: [] };

export function isEmptyDirectory({ entries, tickets }: Directory): boolean {
  return entries.length === 0 && tickets.length === 0;
}

const peerStatusSchema = z.strictObject({
  /** Set if the node has stored a directory, so that the parent also sends an empty one. */
  hasDirectory: z.optional(z.literal(true)),
  /** The nodes that still have a session with this one, although its directory lacks them. */
  unlisted: z.optional(nodesSchema),
  /** Where the node accepts other nodes. Absent while the port is closed. */
  address: z.optional(addressSchema),
});
export type PeerStatus = z.output<typeof peerStatusSchema>;

const status = { peers: z.optional(peerStatusSchema) };

export const directoryFields = {
  hello: status,
  report: status,
  observed: status,
  /** Replaces the node's directory, and renews its tickets. */
  desired: { directory: z.optional(directorySchema) },
};

export interface ReportedPeers {
  readonly peers?: PeerStatus | undefined;
}

export const directoryMessages: MessageFeature = {
  createReporter() {
    let sent: PeerStatus | undefined;
    const takeChanges = ({ peers }: ReportedPeers) => {
      if (peers === sent) return null;
      sent = peers;
      return peers ? { peers } : null;
    };
    return { hello: (reported) => takeChanges(reported) ?? {}, takeChanges };
  },
};
