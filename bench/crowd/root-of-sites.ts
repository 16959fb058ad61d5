/**
 * The traffic between a root and its sites. The root is a real orchestrator core whose log commits
 * at once. The sites exist only as messages: they run what they are told, send a heartbeat each
 * second, and report the loads of their machines.
 */
import { must } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { gridOf } from '../../src/core/capacity/grid.ts';
import { mergeSummaries, summaryOfNode } from '../../src/core/capacity/summaries.ts';
import { ALONE } from '../../src/core/model/messages/leadership.ts';
import {
  type DownMessage,
  encodeMessage,
  type InstanceReport,
  type UpMessage,
} from '../../src/core/model/messages/messages.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import type { Position } from '../../src/core/model/spec/service.ts';
import type { OrchestratorInput } from '../../src/core/orchestrator/contract.ts';
import { Orchestrator } from '../../src/core/orchestrator/orchestrator.ts';
import { orchestratorInit } from '../core-driver.ts';
import { gameSpec, MACHINE, positionOfNode, SITE_NODES } from './city.ts';

const TICK_MS = 500;
const LOAD_LASTS_S = 1_800;
const ANYWHERE = { address: 'site', port: 8_080 };

export interface Traffic {
  messages: number;
  bytes: number;
}

interface Site {
  readonly name: string;
  readonly nodes: readonly Position[];
  readonly instances: Map<string, Position>;
  readonly changed: Map<string, InstanceReport>;
  session: string;
  sequence: number;
  version: number;
}

export class RootOfSites {
  readonly nodes: number;
  readonly traffic: Traffic = { messages: 0, bytes: 0 };
  readonly #core = new Orchestrator(orchestratorInit('spread'));
  readonly #sites = new Map<string, Site>();
  readonly #random = new Prng(1);
  #nowMs = 1_000_000;
  #entries = 0;
  #tickets = 0;

  /** The sites have a node for each instance, and all have the same size. */
  constructor(instances: number) {
    this.nodes = SITE_NODES * Math.ceil(instances / SITE_NODES);
    this.#step({ type: 'leadershipChanged', leadership: ALONE });
    const token = { id: 't', secretHash: 'h', expiresAtMs: null, uses: null } as const;
    this.request({ type: 'createToken', role: 'cluster', ...token });
    for (let first = 0; first < this.nodes; first += SITE_NODES) {
      const nodes = Array.from({ length: SITE_NODES }, (_, at) => positionOfNode(first + at));
      this.#join(`s${first}`, nodes);
    }
  }

  request(request: ClientRequest): void {
    this.#tickets += 1;
    this.#step({ type: 'requestReceived', ticket: this.#tickets, request });
  }

  apply(name: string, replicas: number): void {
    const spec = gameSpec(replicas, { min: replicas, max: replicas });
    this.request({ type: 'applyService', name, labels: {}, spec });
  }

  /** Each machine gets another load from time to time. */
  pass(seconds: number): void {
    for (let second = 0; second < seconds; second += 1) {
      for (const site of this.#sites.values()) {
        for (const [id, position] of site.instances)
          if (this.#random.next() < 1 / LOAD_LASTS_S) this.#changeLoad(site, id, position);
        this.#report(site);
      }
      for (let ms = 0; ms < 1_000; ms += TICK_MS) {
        this.#nowMs += TICK_MS;
        this.#step({ type: 'timePassed' });
      }
    }
  }

  #join(name: string, nodes: readonly Position[]): void {
    const member = { name, kind: 'cluster', publicKeyFingerprint: name } as const;
    this.request({ type: 'registerChild', ...member, tokenId: 't', secretHash: 'h' });
    const site = { name, nodes, instances: new Map(), changed: new Map() };
    const session = `session-${name}`;
    this.#sites.set(name, { ...site, session, sequence: 0, version: 0 });
    const summary = mergeSummaries(
      nodes.map((position, at) =>
        summaryOfNode({
          name: `${name}-${at}`,
          total: MACHINE,
          free: MACHINE,
          load: 0.1,
          labels: {},
          architecture: 'amd64',
          runtimes: ['process'],
          position,
        }),
      ),
    );
    const software = 'bench';
    const about = { kind: 'cluster', software, epoch: '', version: 0, summary } as const;
    this.#send(name, { type: 'hello', protocol: 1, session, ...about, instances: [] });
  }

  #changeLoad(site: Site, id: string, position: Position): void {
    const cpu = 10 * Math.floor(1 + 6 * this.#random.next());
    const resources = { cpu, memory: 10, disk: 10 };
    const grid = gridOf({ ...ANYWHERE, address: `${id}.example.org`, position, use: resources });
    const state = {
      state: 'RUNNING',
      reason: '',
      restarts: 0,
      sinceMs: 0,
      exitCode: null,
    } as const;
    const endpoints = [{ name: 'port-1', address: `${id}.example.org`, port: 8_080 }];
    const usage = { users: [], resources, copies: 1, grid };
    site.changed.set(id, { id, node: site.name, ...state, endpoints, usage });
  }

  #report(site: Site): void {
    site.sequence += 1;
    const { changed, sequence, session, version } = site;
    const reports = [...changed.values()];
    const message = { type: 'report', session, sequence, version } as const;
    this.#send(site.name, { ...message, changed: reports, gone: [] });
    changed.clear();
  }

  #send(child: string, message: UpMessage): void {
    this.#count(message);
    this.#step({ type: 'childMessageReceived', child, message });
  }

  #count(message: UpMessage | DownMessage): void {
    this.traffic.messages += 1;
    this.traffic.bytes += encodeMessage(message).length;
  }

  #step(input: OrchestratorInput): void {
    const inputs = [input];
    for (let next = inputs.shift(); next !== undefined; next = inputs.shift())
      for (const effect of this.#core.step(this.#nowMs, next)) {
        if (effect.type === 'propose') {
          this.#entries += 1;
          const { data, proposal } = effect;
          inputs.push({ type: 'entryCommitted', index: this.#entries, data, proposal });
        }
        if (effect.type !== 'sendToChild') continue;
        const { child, message } = effect;
        this.#count(message);
        if (message.type !== 'desired') continue;
        const site = must(this.#sites.get(child), `site ${child}`);
        site.version = message.to;
        for (const { id } of message.set) {
          if (site.instances.has(id)) continue;
          const position = must(site.nodes[site.instances.size % site.nodes.length], 'a node');
          site.instances.set(id, position);
          this.#changeLoad(site, id, position);
        }
      }
  }
}
