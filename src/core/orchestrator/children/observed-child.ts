/** What an orchestrator has observed of one child, and of the session with it. */

import type { FeatureFields } from '../../model/messages/feature-fields.ts';
import { HEARTBEAT_MS } from '../../model/messages/heartbeat.ts';
import type { ChildKind } from '../../model/messages/membership.ts';
import type { InstanceReport } from '../../model/messages/messages.ts';
import type { ContentsReport } from '../../model/messages/node-contents.ts';
import type { Summary } from '../../model/messages/summary.ts';
import type { VolumeReport } from '../../model/messages/volume-ids.ts';
import { FIRST_PROTOCOL_VERSION } from '../../model/protocol-version.ts';
import type { ChildState } from '../state/records.ts';
import type { LinkDrops } from './flaky-links.ts';

const CLUSTER_RESPONSE_MS = 7_500;

export interface ObservedChild {
  /**
   * The id of the current session. Null before the child has sent its hello, and after its
   * connection has closed.
   */
  session: string | null;
  sequence: number;
  /** The version of the desired state that the child has acknowledged. */
  version: number;
  /** The version last sent to the child. */
  sentVersion: number;
  /** The label changes last sent to the child. Null if none were sent in this session. */
  sentLabels: ChildState['labels'] | null;
  /** The image retention last sent to the child. Undefined if none was sent in this session. */
  sentImageRetentionMs: number | null | undefined;
  /** The time last sent to the child, minus the steady time. Null at the start of a session. */
  sentClockOffsetMs: number | null;
  software: string;
  protocol: number;
  summary: Summary | null;
  /** Since when the summary has listed a fault, or null if it lists none. */
  faultSinceMs: number | null;
  /** The latest values that the child has reported for features. */
  features: FeatureFields<'observed'>;
  /** Whether the node of this replica has heard by gossip that the child is dead. */
  isDeadInGossip: boolean;
  /** The configs and secrets that the child has as files, by id. */
  contents: ReadonlyMap<string, ContentsReport>;
  /**
   * The digests of the configs and secrets that the child has or was sent in this session, by id.
   */
  readonly sentContents: Map<string, string>;
  /** The volumes that the child last reported. Undefined if there are none. */
  volumes?: readonly VolumeReport[] | undefined;
  /** See `Hello.isRecovering`. */
  isRecovering?: true | undefined;
  readonly instances: Map<string, InstanceReport>;
  /** For each ready instance, since when it has been ready without a restart. */
  readonly runs: Map<string, { readonly restarts: number; sinceMs: number }>;
  /**
   * When the child's last message arrived or, before the first one, when this replica began to
   * observe.
   */
  lastHeardMs: number;
  /**
   * The latest time at which the reports are known to have been true. Unlike `lastHeardMs`, it
   * never gives the child the benefit of the doubt.
   */
  confirmedMs: number;
  /**
   * The time after `lastHeardMs` at which the next heartbeat is due. This is the child's interval,
   * except between a change of the interval and its confirmation.
   */
  heartbeatMs: number;
  /** The heartbeat interval last sent to the child. */
  sentHeartbeatMs: number;
  /** What the child was last told, or before its first session, what it should have been told. */
  isMetered: boolean;
  /** Until when the child sends frequent heartbeats because of new work or a deadline. */
  watchedUntilMs: number;
  /**
   * Whether the child missed its heartbeat at the same time as most other nodes (outages.ts), and
   * has not been heard from since.
   */
  isInOutage: boolean;
  /** Null if the link has had no drop since this replica began to observe. */
  drops: LinkDrops | null;
  /** Whether the child has connected since this replica began to observe, and is not omitted. */
  hasConnected: boolean;
  /**
   * With leadership on demand: the replica that has the child's session, or null if it is this
   * replica.
   */
  via: string | null;
  /**
   * With leadership on demand: no replica had the child's session when this one became the leader.
   */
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
    sentClockOffsetMs: null,
    software: '',
    protocol: FIRST_PROTOCOL_VERSION,
    summary: null,
    faultSinceMs: null,
    features: {},
    isDeadInGossip: false,
    contents: new Map(),
    sentContents: new Map(),
    volumes: undefined,
    isRecovering: undefined,
    instances: new Map(),
    runs: new Map(),
    lastHeardMs: startedAtMs,
    confirmedMs: startedAtMs,
    heartbeatMs: HEARTBEAT_MS,
    sentHeartbeatMs: HEARTBEAT_MS,
    isMetered: false,
    watchedUntilMs: 0,
    isInOutage: false,
    drops: null,
    hasConnected: false,
    via: null,
    isMissed: false,
  };
}

/**
 * Notes that the child is being sent a new interval. A child responds to a shorter one at once, so
 * one that has failed meanwhile is noticed within seconds. A cluster gets more time, because a
 * download may be filling the queues of its link.
 */
export function changeHeartbeat(
  link: ObservedChild,
  kind: ChildKind,
  heartbeatMs: number,
  nowMs: number,
): void {
  if (heartbeatMs === link.sentHeartbeatMs) return;
  const dueMs =
    nowMs - link.lastHeardMs + (kind === 'cluster' ? CLUSTER_RESPONSE_MS : HEARTBEAT_MS);
  link.heartbeatMs = Math.max(heartbeatMs, Math.min(link.heartbeatMs, dueMs));
  link.sentHeartbeatMs = heartbeatMs;
}

/**
 * Called when the child's connection to this replica has closed. The child was alive until then, so
 * its silence is counted as if it had sent a heartbeat every second.
 */
export function endSession(link: ObservedChild, nowMs: number): void {
  if (link.session === null) return;
  link.session = null;
  link.lastHeardMs = Math.max(link.lastHeardMs, nowMs - HEARTBEAT_MS);
  link.heartbeatMs = HEARTBEAT_MS;
}
