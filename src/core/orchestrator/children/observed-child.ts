/** What an orchestrator has observed of one child, and of the session with it. */

import type { FormationReport } from '../../../features/micro-clouds/core/formation.ts';
import type { GossipSettings } from '../../../features/micro-clouds/core/gossip.ts';
import type { InstanceReport } from '../../model/messages/messages.ts';
import type { ContentsReport } from '../../model/messages/node-contents.ts';
import type { Summary } from '../../model/messages/summary.ts';
import type { VolumeReport } from '../../model/messages/volume-ids.ts';
import { FIRST_PROTOCOL_VERSION } from '../../model/protocol-version.ts';
import type { ChildState } from '../state/records.ts';
import { HEARTBEAT_MS } from './failure-detection.ts';

export interface ObservedChild {
  /** Null before the child has said hello, and after its connection has ended. */
  session: string | null;
  sequence: number;
  /** The version of the desired state that the child has acknowledged. */
  version: number;
  /** The version that it was last sent. */
  sentVersion: number;
  /** The changed labels that it was last sent. Null: none in this session. */
  sentLabels: ChildState['labels'] | null;
  /** How long it was last told to keep unused images. Undefined: nothing in this session. */
  sentImageRetentionMs: number | null | undefined;
  software: string;
  protocol: number;
  summary: Summary | null;
  /** From a formed cluster. */
  formation: FormationReport | null;
  /** The number of the last formation that it was sent, and whether it said where to join. */
  sentFormation: string;
  /** Where the other members of a formed cluster reach it over UDP. Null: not at all. */
  gossipAddress: string | null;
  /** The gossip settings that it was last sent. Null: none in this session. */
  sentGossip: GossipSettings | null;
  /** Whether the node of this replica has heard by gossip that the child is dead. */
  isDeadInGossip: boolean;
  /** The configs and secrets that it has as files, by id. */
  contents: ReadonlyMap<string, ContentsReport>;
  /** The digests of those that it has or was sent in this session, by id. */
  readonly sentContents: Map<string, string>;
  /** The volumes that it has reported last. Undefined: none. */
  volumes?: readonly VolumeReport[] | undefined;
  readonly instances: Map<string, InstanceReport>;
  /** For each ready instance, since when it has been ready without a restart. */
  readonly runs: Map<string, { readonly restarts: number; sinceMs: number }>;
  /** When its last message came. Before the first one, when this replica began to observe. */
  lastHeardMs: number;
  /**
   * The interval of its heartbeats. After a change, the longer one until the child has confirmed
   * it.
   */
  heartbeatMs: number;
  /** The interval that it was last sent. */
  sentHeartbeatMs: number;
  /** Until then it restarts for an upgrade, so its work is not lost (ADR 0035, UP5). */
  restartEndsMs: number;
  /** Whether it became late together with most other nodes (outages.ts), and has not returned. */
  isInOutage: boolean;
  /** Whether it has connected since this replica began to observe. */
  hasConnected: boolean;
  /** On demand: the replica that has its session. Null if that is this one. */
  via: string | null;
  /** On demand: no replica had its session when this one became the leader. */
  isMissed: boolean;
}

export function newObservedChild(startedAtMs: number): ObservedChild {
  return {
    session: null,
    sequence: 0,
    version: 0,
    sentVersion: 0,
    sentLabels: null,
    sentImageRetentionMs: undefined,
    software: '',
    protocol: FIRST_PROTOCOL_VERSION,
    summary: null,
    formation: null,
    sentFormation: '',
    gossipAddress: null,
    sentGossip: null,
    isDeadInGossip: false,
    contents: new Map(),
    sentContents: new Map(),
    volumes: undefined,
    instances: new Map(),
    runs: new Map(),
    lastHeardMs: startedAtMs,
    heartbeatMs: HEARTBEAT_MS,
    sentHeartbeatMs: HEARTBEAT_MS,
    restartEndsMs: -Infinity,
    isInOutage: false,
    hasConnected: false,
    via: null,
    isMissed: false,
  };
}

/**
 * The connection with this replica has ended. Until then the child was there, so its silence counts
 * as if it had sent a heartbeat each second.
 */
export function endSession(link: ObservedChild, nowMs: number): void {
  if (link.session === null) return;
  link.session = null;
  link.lastHeardMs = Math.max(link.lastHeardMs, nowMs - HEARTBEAT_MS);
  link.heartbeatMs = HEARTBEAT_MS;
}
