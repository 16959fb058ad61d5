/**
 * The orchestrator's side of debug sessions (ADR 0043). It chooses the instance, records it,
 * and passes the frames on over the tunnel to the child.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import { join } from '../../../adapters/streams/join.ts';
import { type StreamRequest, Tunnel } from '../../../adapters/streams/tunnel.ts';
import { ACTIONS_HEADER } from '../../../api/access/forwarded-actions.ts';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { isAllowed, type Principal, type Scope } from '../../../core/access/principal.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { contextFromParent, type TraceContext } from '../../../core/model/trace.ts';
import type { RecordedAction } from '../../../core/model/views/audit.ts';
import { listHostPermissions } from '../../../core/orchestrator/access/host-requests.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { contextBelow } from '../../../core/orchestrator/state/open-traces.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import { DebugSocket, SOCKET_OPTIONS } from '../../../formats/debug-socket.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { AuditOutbox } from '../../../server/orchestrator/audit-outbox.ts';
import type { SoleNode } from '../../../server/orchestrator/dial-child.ts';
import type { Relay } from '../../../services/connections/node/relay.ts';
import type { SiteChoice } from '../api/debug.ts';
import {
  chooseTarget,
  type DebugCandidates,
  type DebugTarget,
  findForParent,
  findForUser,
  findNodeTarget,
} from '../core/debug-targets.ts';
import { findExecSites } from '../core/exec-sites.ts';
import { auditedAs, DEBUG_HEADER, type DebugOrder, describeAction } from '../core/schema.ts';
import type { SiteEvent } from '../core/site-events.ts';
import {
  controlFrame,
  failureFrame,
  formatOrder,
  parseOrder,
  readFrames,
  sendHeartbeat,
  writeFrame,
} from '../formats/debug-frames.ts';
import { runAtSites } from './site-command.ts';

export interface DebugRelayComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'viewContext'>;
  readonly driver: Pick<OrchestratorDriver, 'recordEvent' | 'recordHop'>;
  readonly outbox: Pick<AuditOutbox, 'record'>;
  readonly relay: Pick<Relay, 'openStream'>;
  readonly soleNode: SoleNode;
}

/** Each connection of `port-forward` is a session. Sessions within this period share one event. */
const FORWARD_EVENT_MS = 60_000;

export class DebugRelay {
  readonly #components: DebugRelayComponents;
  readonly #webSockets = new WebSocketServer({ ...SOCKET_OPTIONS, noServer: true });
  /** The times of recent events about forwarded ports. */
  readonly #forwards = new Map<string, number>();

  constructor(components: DebugRelayComponents) {
    this.#components = components;
  }

  /**
   * Upgrades the request, or throws a `CodedError`. `written.instance` is the name as the user
   * wrote it.
   */
  async serveUser(
    request: IncomingMessage,
    written: DebugOrder,
    backend: UserBackend,
  ): Promise<void> {
    const [target, order] = this.#resolve(written, backend.principal);
    await this.#record(subjectOf({ ...order, ...target }), order, backend.recordAction);
    this.#upgrade(request, backend, (webSocket) => {
      let stream: Duplex | undefined;
      const user = new DebugSocket(webSocket, () => stream && sendHeartbeat(stream));
      void user.send(chosenFrame(target));
      this.#open(target, order)
        .then((opened) => {
          stream = opened;
          if (user.isOpen) webSocket.once('close', () => reset(opened));
          else reset(opened);
          void passDown(user, opened);
          return passUp(opened, user);
        })
        .catch((error: unknown) => user.send(failureFrame(codedOf(error, target.child))))
        .finally(() => user.close());
    });
  }

  /**
   * Like `serveUser`, for a command at all sites (debug/every-site-accounted). It checks everything
   * before `checkUpgrade`, because a browser learns the cause of a refusal from a plain request.
   */
  async serveSites(
    request: IncomingMessage,
    written: DebugOrder,
    backend: UserBackend,
    { checkUpgrade, parallel, selector, timeoutMs }: SiteChoice,
  ): Promise<void> {
    const [candidates, order] = this.#findCandidates(written, backend.principal);
    const sites = findExecSites(this.#context(), candidates, selector);
    if (sites.length === 0)
      throw new CodedError(
        'not_found',
        `${candidates.what} at ${selector.length > 0 ? 'a site with these labels' : 'any site'}`,
      );
    checkUpgrade();
    await this.#record(candidates.what.replace(' ', '/'), order, backend.recordAction);
    const open = (site: string) => {
      // A release may have replaced the instances while this site waited for its turn.
      const [current] = this.#findCandidates(written, backend.principal);
      const own = { ...order, site };
      const soleNode = this.#components.soleNode()?.name;
      return this.#open(chooseTarget(this.#context(), current, own, soleNode), own);
    };
    this.#upgrade(request, backend, (webSocket) => {
      const user = new DebugSocket(webSocket);
      const send = (event: SiteEvent) => user.send(Buffer.from(JSON.stringify(event)));
      const closed = new AbortController();
      webSocket.once('close', () => closed.abort());
      const init = { parallel, signal: closed.signal, timeoutMs };
      const { clock } = this.#components;
      void runAtSites({ clock, open, send }, sites, init).finally(() => user.close());
    });
  }

  #upgrade(request: IncomingMessage, backend: UserBackend, serve: (socket: WebSocket) => void) {
    const addHeader = (lines: string[]) =>
      lines.push(`${ACTIONS_HEADER}: ${backend.actionsHeader}`);
    this.#webSockets.on('headers', addHeader);
    this.#webSockets.handleUpgrade(request, request.socket, Buffer.alloc(0), serve);
    this.#webSockets.off('headers', addHeader);
  }

  #resolve(written: DebugOrder, principal: Principal): [DebugTarget, DebugOrder] {
    const context = this.#context();
    const soleNode = this.#components.soleNode()?.name;
    if (written.action.type === 'shell')
      return [findNodeTarget(context, written.instance, soleNode), written];
    const [candidates, order] = this.#findCandidates(written, principal);
    return [chooseTarget(context, candidates, order, soleNode), order];
  }

  #findCandidates(written: DebugOrder, principal: Principal): [DebugCandidates, DebugOrder] {
    const isReachable = (scope: Scope) => isAllowed(principal, 'instances.exec', scope);
    const candidates = findForUser(this.#context().state, written.instance, isReachable);
    const hostPermissions = listHostPermissions(principal, candidates.scope);
    return [candidates, { ...written, hostPermissions }];
  }

  /**
   * Relays a debug session that the parent has opened. The stream is accepted before any checks,
   * because only a frame can carry every kind of error.
   */
  async serveParent(request: StreamRequest): Promise<void> {
    const parent = request.accept();
    try {
      const order = parseOrder(request.headers[DEBUG_HEADER]);
      if (order.action.type === 'shell')
        throw new CodedError('forbidden', "a shell is opened through the site's API");
      const context = this.#context();
      const target = chooseTarget(context, findForParent(context.state, order.instance), order);
      await writeFrame(parent, chosenFrame(target));
      const actor = `${order.actor} of the parent`;
      const own = { ...order, actor, trace: order.trace && contextFromParent(order.trace) };
      await this.#record(subjectOf({ ...own, ...target }), own, (one) =>
        this.#components.outbox.record(one, { name: actor }),
      );
      const child = await this.#open(target, own);
      if (parent.destroyed) reset(child);
      else join(parent, child);
    } catch (error) {
      await writeFrame(parent, failureFrame(codedOf(error, 'the node')));
      parent.end().resume();
    }
  }

  async #open(target: DebugTarget, order: DebugOrder): Promise<Duplex> {
    const { child, instance, path } = target;
    const trace = this.#continueTrace(target, order);
    const site = order.site && splitSitePath(order.site)[1];
    const headers = { [DEBUG_HEADER]: formatOrder({ ...order, instance, path, site, trace }) };
    const sole = this.#components.soleNode();
    if (sole?.name !== child)
      return (await this.#components.relay.openStream(child, headers)).stream;
    const tunnel = await Tunnel.request(await sole.dial(), child);
    return (await tunnel.open(headers).finally(() => tunnel.end())).stream;
  }

  /** Records this level's span of a traced session, and returns the context for the child. */
  #continueTrace(
    { child, instance }: DebugTarget,
    { action, trace }: DebugOrder,
  ): TraceContext | undefined {
    if (!trace) return undefined;
    const subject = subjectOf({ action, instance });
    const context = contextBelow(this.#context().state, trace, subject);
    const name = `${auditedAs(action).action} relayed to ${child}`;
    this.#components.driver.recordHop({
      context,
      parentSpan: trace.span,
      subject,
      to: child,
      name,
    });
    return context;
  }

  async #record(
    subject: string,
    { action, actor }: DebugOrder,
    audit: (action: RecordedAction) => Promise<void>,
  ): Promise<void> {
    const { clock, driver } = this.#components;
    const message = `${describeAction(action)}, by ${actor}`;
    if (action.type === 'forward') {
      const nowMs = clock.elapsedMs();
      for (const [key, atMs] of this.#forwards)
        if (nowMs - atMs > FORWARD_EVENT_MS) this.#forwards.delete(key);
      if (this.#forwards.has(subject + message)) return;
      this.#forwards.set(subject + message, nowMs);
    }
    driver.recordEvent({ level: 'info', subject, message });
    await audit({ subject, ...auditedAs(action) });
  }

  #context() {
    const { clock, core } = this.#components;
    return core.viewContext(clock.nowMs());
  }
}

function subjectOf({ action, instance }: Pick<DebugOrder, 'action' | 'instance'>): string {
  return `${action.type === 'shell' ? 'node' : 'instance'}/${instance}`;
}

function chosenFrame({ instance, path }: DebugTarget): Buffer {
  return controlFrame({ type: 'chosen', instance, path });
}

async function passDown(user: DebugSocket, stream: Duplex): Promise<void> {
  for await (const frame of user.frames) await writeFrame(stream, frame);
}

async function passUp(stream: Duplex, user: DebugSocket): Promise<void> {
  for await (const frame of readFrames(stream)) await user.send(frame);
}

/**
 * Destroys the stream with an error. Otherwise the other end would notice only after it has read
 * all input.
 */
function reset(stream: Duplex): void {
  stream.destroy(new Error('the client disconnected'));
}

function codedOf(error: unknown, child: string): CodedError {
  if (error instanceof CodedError) return error;
  return new CodedError('unreachable', `the connection to ${child} was lost`, [], error);
}
