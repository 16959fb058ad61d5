/**
 * The sessions with the children: receives each child's reports, and sends it its desired state.
 *
 *  - orchestrator/send-only-committed: A child is never sent an instance that is not committed.
 *  - orchestrator/never-send-older: A replica never sends a child a desired state older than the
 *    child already has. Doing so would stop newer instances, and start stopped ones again.
 *  - restore/hold-until-accepted: A held child has no session. Its hello gets no response until an
 *    operator has accepted the restore for it, so it behaves as if its parent were offline.
 */

import {
  followFault,
  noticeConditions,
} from '../../../services/conditions/core/observe-conditions.ts';
import { noticeRestoredFirewall } from '../../../services/connections/core/firewall-events.ts';
import { isMetered } from '../../../services/links/core/declared-links.ts';
import { currentHeartbeatMs, WATCH_MS } from '../../../services/links/core/heartbeats.ts';
import { scopeOfInstance } from '../../access/scopes.ts';
import { must } from '../../base/assert.ts';
import type { LabelChanges } from '../../model/labels.ts';
import { type FeatureFields, observedFieldsOf } from '../../model/messages/feature-fields.ts';
import { HEARTBEAT_MS, isFrugal } from '../../model/messages/heartbeat.ts';
import type { DesiredMessage, Hello, Report, UpMessage } from '../../model/messages/messages.ts';
import { isSameExceptLoad } from '../../model/messages/summary.ts';
import { AccessSender } from '../access/access-sender.ts';
import type { OrchestratorContext } from '../context.ts';
import type { FeatureController } from '../feature.ts';
import type { LeadershipRole } from '../leadership/leadership-role.ts';
import { addTraces } from '../state/open-traces.ts';
import { assignedVersion, type ChildState } from '../state/records.ts';
import { isAhead, isKnownVersion } from '../state/version-stamps.ts';
import { imageRetentionOf } from './cleanup.ts';
import {
  type ChildSettingsUpdate,
  desiredSince,
  openLargeResponse,
  resumedVersion,
  withoutChanges,
} from './desired.ts';
import { heartbeatMsFor, isLate, isSilent, offlineForMs } from './failure-detection.ts';
import { HelloParts } from './hello-parts.ts';
import { noteFailure, noteReport } from './instance-events.ts';
import { NodeContentsSender } from './node-contents.ts';
import { changeHeartbeat, endSession, type ObservedChild } from './observed-child.ts';
import { describeOffline, roundAgeMs } from './offline.ts';
import { findOutage, OUTAGE_GRACE_MS, OUTAGE_NODES_MIN } from './outages.ts';

export class ChildSessions {
  readonly #context: OrchestratorContext;
  readonly #role: LeadershipRole;
  readonly #features: readonly FeatureController[];
  readonly contents: NodeContentsSender;
  readonly #access: AccessSender;
  readonly #hellos: HelloParts;
  /** The connected children that are held, each with its key and its unanswered hello. */
  readonly #held = new Map<string, { readonly key: string; readonly hello: Hello }>();
  /** Children whose heartbeat is overdue, with the age of their silence that views show. */
  readonly #late = new Map<string, number>();
  /** Whether the last tick detected an outage, so that each outage produces only one event. */
  #isOutageSpreading = false;
  /** The default heartbeat interval, which depends on the number of children. */
  #heartbeatMs = HEARTBEAT_MS;

  constructor(
    context: OrchestratorContext,
    role: LeadershipRole,
    features: readonly FeatureController[],
  ) {
    this.#context = context;
    this.#role = role;
    this.#features = features;
    this.contents = new NodeContentsSender(context);
    this.#access = new AccessSender(context);
    this.#hellos = new HelloParts((id) => context.state.instances.has(id));
    context.feed.subscribe({
      observationsReset: () => {
        this.#late.clear();
        this.#held.clear();
      },
    });
  }

  messageReceived(child: string, message: UpMessage): void {
    const { nowMs, observations, observingSinceMs, state } = this.#context;
    const member = state.children.get(child);
    // Refuse messages from non-members, and those that were still in flight when this replica
    // stopped serving (orchestrator/sessions-need-serving).
    if (
      !this.#role.isServing ||
      !member ||
      member.record.isRevoked ||
      member.record.needsApproval
    ) {
      this.#disconnect(child);
      return;
    }
    const link = observations.getOrCreate(child, observingSinceMs);
    // Check the first part of the hello, because collecting the parts drops instances that this
    // replica does not know yet.
    if (message.type === 'hello' && !this.#accepts(member, message)) {
      this.#disconnect(child);
      return;
    }
    if (member.record.isHeld) {
      const key = member.record.publicKeyFingerprint;
      if (message.type === 'hello') this.#held.set(child, { key, hello: message });
      for (const feature of this.#features) feature.heldMessageReceived?.(child, message);
      return;
    }
    const progress = this.#hellos.received(child, message, nowMs);
    if (progress?.kind === 'complete') {
      this.#helloReceived(member, link, progress.hello);
      link.sequence = progress.sequence;
    } else if (progress?.kind === 'broken') this.#disconnect(child);
    else if (progress) {
      link.lastHeardMs = nowMs;
      const empty = withoutChanges(state, link, message.session);
      const request = { ...empty, more: true, nextPart: true } as const;
      this.#context.emit({ type: 'sendToChild', child, message: request });
    } else if (message.type === 'report' && message.session === link.session)
      this.#reportReceived(member, link, message);
    // A late report from another replica marked this child as connected there. Disconnect it, so
    // that it sends hello again.
    else if (link.via !== null) this.#disconnect(child);
  }

  /**
   * Whether this replica may accept the hello, which it may not if its state is older than the
   * child's (orchestrator/never-send-older). A single replica has no newer peer, so its state is
   * authoritative even if it is an old copy.
   */
  #accepts(member: ChildState, hello: Hello): boolean {
    const { state } = this.#context;
    const isBehind = isAhead(state, member, hello) && state.replicas.size > 1;
    return hello.kind === member.record.kind && !isBehind;
  }

  #helloReceived(member: ChildState, link: ObservedChild, hello: Hello): void {
    const { feed, nowMs, observations, state } = this.#context;
    const { name, kind } = member.record;
    const isKnown = isKnownVersion(state, member, hello);
    noticeConditions(this.#context, member, link.summary, hello.summary);
    noticeRestoredFirewall(this.#context, member, link.summary, hello.summary);
    for (const report of hello.instances)
      if (isKnown && state.instances.get(report.id)?.child === name)
        noteFailure(this.#context, name, report, link.instances.get(report.id), true);
    observations.helloReceived(link, hello, isKnown, nowMs);
    this.#context.published.closedAt(name, hello.published ?? []);
    this.#context.published.addresses.noteReport(name, hello.publishedAt ?? []);
    const known = resumedVersion(state, member, hello, link.version);
    this.#openResponse(member, link, hello.session, known);
    this.#access.helloReceived(name, link, hello.access);
    this.contents.send(name); // first, because a new cluster waits for the answer
    this.#sendDesired(name, hello.session, known, { isGreeting: true });
    for (const feature of this.#features) feature.helloReceived?.(name, hello);
    this.#instancesChanged(name);
    observations.capacityChanged(name, nowMs);
    feed.capacityFreed();
    this.#context.addEvent({ level: 'info', subject: `${kind}/${name}`, message: 'connected' });
    feed.childChanged(name);
    feed.sessionsChanged();
    this.#context.emit({ type: 'reportToLeader' });
  }

  #openResponse(member: ChildState, link: ObservedChild, session: string, known: number): void {
    const { state } = this.#context;
    const child = member.record.name;
    // The response to a hello arrives before the first heartbeat, so it needs no confirmation.
    link.heartbeatMs = link.sentHeartbeatMs = this.#heartbeatMsOf(member, link);
    link.isMetered = isMetered(state, child);
    const otherBytes = this.contents.sumUnsentBytes(link);
    const message = openLargeResponse(state, member, known, { link, session, otherBytes });
    if (message) this.#context.emit({ type: 'sendToChild', child, message });
  }

  #reportReceived(member: ChildState, link: ObservedChild, report: Report): void {
    const { feed, nowMs, observations, readings } = this.#context;
    const { name } = member.record;
    const { summary, version } = link;
    const before = report.changed.map(({ id }) => link.instances.get(id));
    if (!observations.reportReceived(link, report, nowMs)) {
      link.session = null;
      this.#disconnect(name);
      feed.childChanged(name);
      return;
    }
    if (report.contents) this.contents.reported(report.contents);
    if (report.published) this.#context.published.closedAt(name, report.published);
    if (report.publishedAt) this.#context.published.addresses.noteReport(name, report.publishedAt);
    readings.reported(name, report, nowMs);
    const hasNewVersion = link.version > version;
    if (hasNewVersion) this.#versionAcknowledged(name, version, link.version);
    const hasFeatureFields = observedFieldsOf(report) !== null;
    if (hasFeatureFields) feed.childChanged(name);
    for (const feature of this.#features) feature.reportReceived?.(name, report);
    const newSummary = link.summary === summary ? null : link.summary;
    if (newSummary) {
      noticeConditions(this.#context, member, summary, newSummary);
      noticeRestoredFirewall(this.#context, member, summary, newSummary);
      if (summary === null || !isSameExceptLoad(summary, newSummary))
        observations.capacityChanged(name, nowMs);
      feed.capacityFreed();
      feed.childChanged(name);
    }
    const { changed, contents, gone } = report;
    if (
      hasNewVersion ||
      newSummary ||
      hasFeatureFields ||
      contents ||
      report.volumes ||
      changed.length > 0 ||
      gone.length > 0
    )
      this.#context.emit({ type: 'reportToLeader' });
    for (const [index, instance] of report.changed.entries())
      if (this.#instanceHeardOf(name, instance.id))
        noteReport(this.#context, name, instance, before[index]);
    for (const id of report.gone) this.#instanceHeardOf(name, id);
    // Each child gets new settings in response to its own heartbeat, which spreads the messages
    // over time.
    const hasNewSettings =
      newImageRetention(this.#context, link) !== undefined ||
      this.#context.referenceClock.isDueFor(link);
    if (hasNewSettings) this.#sendDesired(name, report.session, link.sentVersion);
    else this.#updateHeartbeat(member, link, report.session);
  }

  #heartbeatMsOf(member: ChildState, link: ObservedChild): number {
    this.#heartbeatMs = heartbeatMsFor(this.#context.state.children.size, this.#heartbeatMs);
    return currentHeartbeatMs(this.#context, member, link, this.#heartbeatMs);
  }

  /** A deadline can begin to run while the child has nothing to report. */
  #watchIfDue(child: string, link: ObservedChild): void {
    const { nowMs, state } = this.#context;
    if (nowMs >= link.watchedUntilMs || !isFrugal(link.sentHeartbeatMs)) return;
    const member = state.children.get(child);
    if (member && link.session !== null && link.via === null)
      this.#updateHeartbeat(member, link, link.session);
  }

  /**
   * Sends the child a new interval if it needs one. The message contains nothing else, so that it
   * arrives in time on a slow link.
   */
  #updateHeartbeat(member: ChildState, link: ObservedChild, session: string): void {
    const { feed, nowMs, state } = this.#context;
    const child = member.record.name;
    const heartbeatMs = this.#heartbeatMsOf(member, link);
    const isMeteredNow = isMetered(state, child);
    if (heartbeatMs === link.sentHeartbeatMs && isMeteredNow === link.isMetered) return;
    changeHeartbeat(link, member.record.kind, heartbeatMs, nowMs);
    link.isMetered = isMeteredNow;
    const message = { ...withoutChanges(state, link, session), isTimingOnly: true } as const;
    this.#context.emit({ type: 'sendToChild', child, message });
    feed.childChanged(child);
  }

  /**
   * Rechecks the instances that were assigned or removed in the versions that the child has just
   * acknowledged. A child never reports the exit of an instance that it never started, so the
   * acknowledgement is the only sign that such an instance is gone. It is also a cluster's response
   * to a share that it does not use.
   */
  #versionAcknowledged(child: string, before: number, now: number): void {
    const { feed, state } = this.#context;
    const isNew = (version: number) => version > before && version <= now;
    feed.childChanged(child);
    feed.capacityFreed(); // what the child could not take up is no longer subtracted
    for (const instance of state.instancesOn(child))
      if (isNew(instance.since) || (instance.share && isNew(assignedVersion(instance))))
        this.#instanceHeardOf(child, instance.id);
  }

  /**
   * Marks the instance and its service as changed. Returns false and does nothing if the instance
   * is not assigned to this child.
   */
  #instanceHeardOf(child: string, id: string): boolean {
    const instance = this.#context.state.instances.get(id);
    if (instance?.child !== child) return false;
    this.#context.feed.serviceChanged(instance.service);
    this.#context.feed.instanceChanged(id);
    return true;
  }

  linkClosed(child: string): void {
    const { nowMs, observations, state } = this.#context;
    const link = observations.children.get(child);
    this.#hellos.forget(child);
    this.#held.delete(child);
    if (link?.via !== null) return; // meanwhile another replica has the session
    if (link.session !== null && state.children.get(child)?.record.kind === 'cluster')
      this.#context.addEvent({
        level: 'info',
        subject: `cluster/${child}`,
        message: 'disconnected',
      });
    endSession(link, nowMs);
    this.#context.emit({ type: 'reportToLeader' });
    this.#context.feed.childChanged(child);
    this.#context.feed.sessionsChanged();
    this.#instancesChanged(child);
  }

  /** The desired state of a child has changed, or the child was removed or revoked. */
  desiredChanged(child: string): void {
    const { feed, observations, state } = this.#context;
    const link = observations.children.get(child);
    const session = link && link.via === null ? link.session : null;
    feed.childChanged(child);
    if (!state.children.has(child)) {
      if (link && session !== null) {
        this.contents.withdraw(child, link);
        this.#access.withdraw(child, link);
        this.#context.published.withdraw(child, link);
        this.#sendEmptyDesired(child, session, link);
      }
      observations.forgetChild(child);
    } else if (state.children.get(child)?.record.isRevoked) this.#disconnect(child);
    else if (link && session !== null) this.#sendDesired(child, session, link.sentVersion);
  }

  /**
   * Sends a removed child an empty desired state, so that it stops its instances, which now run
   * elsewhere. The connection stays open until the child's next message, because closing it
   * immediately would lose this one.
   */
  #sendEmptyDesired(child: string, session: string, link: ObservedChild): void {
    const message: DesiredMessage = {
      ...withoutChanges(this.#context.state, link, session),
      from: 0,
      to: link.sentVersion + 1,
    };
    for (const feature of this.#features) Object.assign(message, feature.newsForRemoved?.(child));
    this.#context.emit({ type: 'sendToChild', child, message });
  }

  /** The replicas of this orchestrator have changed, so the children get the new addresses. */
  groupChanged(): void {
    const { feed, observations } = this.#context;
    const own = [...observations.children].filter(
      ([, { session, via }]) => session !== null && !via,
    );
    for (const [child, link] of own) {
      if (link.session !== null && this.#role.isServing)
        this.#sendDesired(child, link.session, link.sentVersion, { hasNewGroup: true });
      else {
        // Only forget the session here, because the driver closes the connections
        // (orchestrator/sessions-need-serving).
        link.session = null;
        feed.childChanged(child);
      }
    }
  }

  #sendDesired(
    child: string,
    session: string,
    known: number,
    { isGreeting = false, hasNewGroup = false } = {},
  ): void {
    const { observations, observingSinceMs, state } = this.#context;
    const member = must(state.children.get(child), `child ${child}`);
    const link = observations.getOrCreate(child, observingSinceMs);
    if (!isGreeting) {
      if (known < member.version) link.watchedUntilMs = this.#context.nowMs + WATCH_MS;
      this.#updateHeartbeat(member, link, session);
    }
    const cluster = this.#context.placeValues;
    const settings = settingsUpdateFor(
      this.#context,
      member,
      link,
      isGreeting || hasNewGroup ? this.#role.orchestrators() : null,
      this.#takeFeatureSettings(child, link, isGreeting),
    );
    const context = { session, settings, isResponse: isGreeting, link, cluster };
    const messages = state.cache.during(() => desiredSince(state, member, known, context));
    if (member.record.kind === 'cluster') for (const one of messages) addTraces(state, one);
    for (const message of messages) this.#context.emit({ type: 'sendToChild', child, message });
    link.sentVersion = member.version;
    if (isGreeting) this.#context.diskQuotas.sendAll(child);
    else
      for (const { set } of messages) this.#context.diskQuotas.sendFor(child, set, scopeOfInstance);
  }

  #takeFeatureSettings(child: string, link: ObservedChild, isGreeting: boolean) {
    let all: FeatureFields<'desired'> | null = null;
    for (const feature of this.#features) {
      const settings = feature.takeSettingsFor?.(child, link, isGreeting);
      if (settings) all = Object.assign(all ?? {}, settings);
    }
    return all;
  }

  /**
   * Sends the children any pending changes to configs, secrets, access entries and published ports.
   * Called after each input.
   */
  sendDue(): void {
    this.#checkHeld();
    this.contents.sendDue();
    this.#access.sendDue();
    this.#context.published.sendDue();
  }

  /** Responds to the hellos of accepted children. The others do not count as lost meanwhile. */
  #checkHeld(): void {
    const { nowMs, observations, state } = this.#context;
    for (const [child, { hello, key }] of this.#held) {
      const record = state.children.get(child)?.record;
      if (record?.publicKeyFingerprint !== key) this.#disconnect(child);
      else if (record.isHeld) observations.getOrCreate(child, nowMs).lastHeardMs = nowMs;
      else {
        this.#held.delete(child);
        this.messageReceived(child, hello);
      }
    }
  }

  /** The state has been replaced by a snapshot, so the children have to report everything again. */
  disconnectAll(): void {
    for (const child of this.#held.keys()) this.#disconnect(child);
    for (const [child, link] of this.#context.observations.children)
      if (link.session !== null && link.via === null) this.#disconnect(child);
  }

  timePassed(): void {
    const { feed, nowMs, observations, state } = this.#context;
    const withChanges = new Set(
      this.#features.flatMap((feature) => feature.checkChildren?.() ?? []),
    );
    this.#context.diskQuotas.timePassed();
    for (const child of this.#hellos.takeOverdue(nowMs)) this.#disconnect(child);
    for (const [child, link] of observations.children) {
      if (withChanges.has(child) && link.session !== null && link.via === null)
        this.#sendDesired(child, link.session, link.sentVersion);
      this.#watchIfDue(child, link);
      followFault(this.#context, child, link);
      // Check a child's instances from its first missed heartbeat on, because a service's timeout
      // may expire before the child counts as silent.
      const late = isLate(link, nowMs);
      if (!late && link.session !== null) link.isInOutage = false;
      if (!late && !this.#late.delete(child)) continue;
      if (late) this.#noteSilence(child, link);
      if (isSilent(link, nowMs) && link.session !== null && link.via === null) {
        // The connection may be half-open, so the child's next message has to be a hello.
        link.session = null;
        this.#disconnect(child);
        const subject = this.#subjectOf(child);
        this.#context.addEvent({ level: 'warning', subject, message: 'silent' });
        feed.childChanged(child);
        this.#instancesChanged(child);
      }
      for (const { service } of state.instancesOn(child)) feed.serviceDue(service);
    }
    this.#noticeOutage();
  }

  /** Keeps the age in the views current, and adds one event after the first minute of silence. */
  #noteSilence(child: string, link: ObservedChild): void {
    const { nowMs, state } = this.#context;
    const shownMs = this.#late.get(child) ?? 0;
    const ageMs = roundAgeMs(offlineForMs(link, nowMs));
    this.#late.set(child, ageMs);
    if (ageMs === shownMs) return;
    this.#instancesChanged(child);
    // A free node has no session while it works in a formed cluster.
    if (shownMs > 0 || state.children.get(child)?.record.isFree) return;
    const message = `lost: ${describeOffline(child, this.#context)}`;
    this.#context.addEvent({ level: 'warning', subject: this.#subjectOf(child), message });
  }

  #instancesChanged(child: string): void {
    const { feed, state } = this.#context;
    for (const instance of state.instancesOn(child)) {
      feed.serviceChanged(instance.service);
      feed.instanceChanged(instance.id);
    }
  }

  #subjectOf(child: string): string {
    return `${this.#context.state.children.get(child)?.record.kind ?? 'node'}/${child}`;
  }

  #noticeOutage(): void {
    const { nowMs, observations, state } = this.#context;
    const isPossible = this.#late.size >= OUTAGE_NODES_MIN;
    const links = isPossible ? findOutage(state, observations, nowMs) : [];
    for (const link of links) link.isInOutage = true;
    if (links.length > 0 && !this.#isOutageSpreading)
      this.#context.addEvent({
        level: 'warning',
        subject: 'orchestrator',
        message: `most nodes are overdue: replacements are delayed by ${OUTAGE_GRACE_MS / 1000} s`,
      });
    this.#isOutageSpreading = links.length > 0;
  }

  #disconnect(child: string): void {
    this.#hellos.forget(child);
    this.#held.delete(child);
    this.#context.emit({ type: 'disconnectChild', child });
  }
}

/**
 * The settings that a child needs besides its assignments, and has not yet been sent in this
 * session. Marks the returned settings as sent. `orchestrators` holds the addresses of the
 * replicas, or null if the child already has them. `ofFeatures` is null if features have nothing to
 * add.
 */
function settingsUpdateFor(
  context: OrchestratorContext,
  member: ChildState,
  link: ObservedChild,
  orchestrators: readonly string[] | null,
  ofFeatures: FeatureFields<'desired'> | null,
): ChildSettingsUpdate | null {
  const labels = newLabels(context, member, link);
  const imageRetentionMs = newImageRetention(context, link);
  const isNothingNew = labels === null && ofFeatures === null && imageRetentionMs === undefined;
  const clockMs = context.referenceClock.takeFor(link);
  if (!orchestrators && isNothingNew && clockMs === undefined) return null;
  if (imageRetentionMs !== undefined) link.sentImageRetentionMs = imageRetentionMs;
  return {
    ...(orchestrators?.length ? { orchestrators: [...orchestrators] } : {}),
    ...(labels ? { labels } : {}),
    ...ofFeatures,
    ...(imageRetentionMs === undefined ? {} : { imageRetentionMs }),
    ...(clockMs === undefined ? {} : { clockMs }),
  };
}

/**
 * Returns the image retention to send to the child, or undefined if it already has the current
 * value.
 */
function newImageRetention(
  context: OrchestratorContext,
  link: ObservedChild,
): number | null | undefined {
  const retentionMs = imageRetentionOf(context.state);
  const isKnown = link.sentImageRetentionMs === retentionMs;
  return isKnown ? undefined : retentionMs;
}

/**
 * Returns the label changes to send to a node, and marks them as sent. Returns null if the node
 * already has them, or if the child is a cluster.
 */
function newLabels(
  context: OrchestratorContext,
  { labels, record }: ChildState,
  link: ObservedChild,
): LabelChanges | null {
  if (link.sentLabels === labels || record.kind !== 'node') return null;
  link.sentLabels = labels;
  // Offer the node the instances that it has refused again, because a missing label may have been
  // the reason.
  context.observations.capacityChanged(record.name, context.nowMs);
  return labels ?? {};
}
