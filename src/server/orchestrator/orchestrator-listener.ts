/**
 * The TLS port of an orchestrator replica. It only opens after the log has been read, because until
 * then no tokens or children are known.
 */

import type { IncomingMessage, ServerResponse } from 'node:http';
import { SecureServer } from '../../adapters/tls/secure-server.ts';
import { bearerToken } from '../../api/access/authentication.ts';
import { isMember, matchesRecord } from '../../core/model/messages/membership.ts';
import { PAGE_PATH } from '../../core/model/views/page.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { asRequest } from '../../io/web-socket-proxy.ts';
import type { Clock } from '../../ports/clock.ts';
import { TrafficMeter } from '../../services/links/node/traffic-meter.ts';
import { refuse } from '../replica/leader-forwarding.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { Subsystem } from '../subsystem.ts';
import { followsOwnAddress, parseListen, portUrl } from '../up/listen.ts';
import type { Profile } from '../up/profile.ts';
import { ChildConnections } from './child-connections.ts';
import { serveUpgrades, type UpgradeComponents } from './http-upgrades.ts';
import type { OrchestratorApi } from './orchestrator-api.ts';
import type { RejectionLog } from './rejection-log.ts';
import type { ReplicaEvents } from './replica-events.ts';

export interface OrchestratorListenerComponents extends UpgradeComponents {
  readonly clock: Clock;
  readonly driver: Pick<OrchestratorDriver, 'childRefused' | 'trafficCounted'>;
  readonly events: ReplicaEvents;
  readonly identity: ReplicaIdentity;
  readonly api: OrchestratorApi;
  readonly rejections: RejectionLog;
}

export class OrchestratorListener implements Subsystem {
  /**
   * Closes all connections. It comes first in the list so that it stops last, because the other
   * subsystems still respond over their connections while they stop.
   */
  readonly connections: Subsystem = { stop: () => this.server.close() };
  readonly server: SecureServer;
  readonly #api: OrchestratorApi;
  readonly #profile: Profile;
  readonly #meter: TrafficMeter;
  #isOpen = false;

  constructor(components: OrchestratorListenerComponents, profile: Profile) {
    const { clock, core, driver, events, identity, api, rejections } = components;
    this.#meter = new TrafficMeter({ clock, onCounted: (counts) => driver.trafficCounted(counts) });
    this.#api = api;
    this.#profile = profile;
    const findChild = (name: string) => core.state.children.get(name)?.record;
    const children = new ChildConnections({ clock, findChild });
    events.on('stateChanged', () => children.closeFormer());
    const upgrade = asRequest((request, response) => this.#handle(request, response));
    this.server = new SecureServer({
      ...parseListen(profile.listen),
      identity: identity.replica,
      request: (request, response) => this.#handle(request, response),
      findUserUpgrade: (path) => (api.acceptsUpgrade(path) ? upgrade : undefined),
      onRefused: (reason, address) => rejections.add(reason, address),
      isKnownChild: (peer) => {
        const record = core.state.children.get(peer.name)?.record;
        return matchesRecord(record, peer) && !record?.needsApproval;
      },
      onChildConnection: (peer, path, tcp) => {
        const record = findChild(peer.name);
        if (matchesRecord(record, peer)) children.add(peer.name, tcp);
        if (isMember(record, peer)) this.#meter.add(peer.name, path, tcp);
      },
    });
    serveUpgrades(this.server, components, profile.leadership ?? 'standing');
  }

  /** Where children and other replicas reach this one. Null before the port is open. */
  get url(): string | null {
    return this.#isOpen ? portUrl(this.#profile, this.server.port) : null;
  }

  /** Whether `url` follows the address of the machine. */
  get followsOwnAddress(): boolean {
    return followsOwnAddress(this.#profile);
  }

  async start(): Promise<void> {
    await this.server.open();
    this.#isOpen = true;
  }

  stop(): void {
    this.#meter.stop();
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const verified = this.#api.logins.verify(bearerToken(request.headers.authorization));
    if (verified === null) this.#route(request, response);
    else
      verified.then(
        // Skip the request if the client has already disconnected, because a stream opened for it
        // would never be closed.
        () => request.socket.destroyed || this.#route(request, response),
        () => response.destroy(),
      );
  }

  #route(request: IncomingMessage, response: ServerResponse): void {
    const { socket } = request;
    if (this.server.isUnauthenticated(socket) && this.#api.isKnown(request))
      this.server.noteKnown(socket);
    if (PAGE_PATH.test(request.url ?? ''))
      servePage(request, response).catch(() => response.destroy());
    else this.#api.handle(request, response);
  }
}

/** Each replica serves the dashboard itself, even without a leader. */
async function servePage(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { servePageFile } = await import('../../io/page-files.ts');
  if (!(await servePageFile(request, response))) refuse(response, 'not_found', null);
}
