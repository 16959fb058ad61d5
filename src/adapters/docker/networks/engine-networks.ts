/**
 * The network calls of the Docker Engine API.
 *
 *  - docker/interruptible-removal: A network is created in such a way that the engine starts again
 *    after a crash during its removal. See `address-plans.ts`.
 */
import * as z from 'zod/mini';
import { subnetContains } from '../../../core/base/subnets.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { NetworkSpec } from '../../../core/model/spec/container-networks.ts';
import { readNameServers } from '../../../io/name-servers.ts';
import {
  type AddressPool,
  BUILT_IN_POOLS,
  chooseMissingSubnets,
  type SubnetSpec,
  withGateway,
} from '../../shared/networks/address-plans.ts';
import { readNodeRoutes } from '../../shared/networks/node-routes.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import {
  type EngineCalls,
  type EngineReply,
  parseReply,
  refusalMessage,
  succeeded,
} from '../engine/engine-http.ts';
import { networkSchema } from '../engine/engine-schemas.ts';

/** The APIs of Docker 19.03, 20.10 and 23, which may lack the fix for moby/moby#45057. */
const APIS_THAT_NEED_GATEWAYS = ['1.40', '1.41', '1.42'];
/** Docker 19.03 does not report its pools, so a subnet chosen here might lie outside them. */
const API_WITHOUT_POOLS = '1.40';
/** The first of Podman's default pools, which has 256 subnets. Podman does not report its pools. */
const PODMAN_POOL = '10.89.0.0/16';
/** Another client of the engine may take a subnet between its choice and the request. */
const CREATION_ATTEMPTS = 8;

/** GET /info */
const poolsSchema = z.looseObject({
  DefaultAddressPools: z.nullish(z.array(z.looseObject({ Base: z.string(), Size: z.int() }))),
});

const namedNetworkSchema = z.extend(networkSchema, {
  Id: z.string(),
  Name: z.string(),
  Driver: z._default(z.string(), ''),
  Labels: z.nullish(z.record(z.string(), z.string())),
});
export type EngineNetwork = z.output<typeof namedNetworkSchema>;

export function subnetsOf({ IPAM }: EngineNetwork): string[] {
  return (IPAM.Config ?? []).map(({ Subnet }) => Subnet);
}

export class EngineNetworks {
  readonly #engine: Pick<EngineApi, 'version'>;
  readonly #calls: EngineCalls;

  constructor(engine: Pick<EngineApi, 'calls' | 'version'>) {
    this.#engine = engine;
    this.#calls = engine.calls;
  }

  /**
   * Lists all networks of the engine. Callers search this list, because the engine's own lookup of
   * a name also matches the beginning of another network's id.
   */
  async list(): Promise<readonly EngineNetwork[]> {
    const reply = succeeded(await this.#calls.call({ method: 'GET', path: '/networks' }));
    return parseReply(z.array(namedNetworkSchema), reply.text);
  }

  /**
   * `config` is the body of the request, without the subnets. Subnets that are chosen
   * automatically contain none of the addresses in `avoided`.
   */
  async create(network: NetworkSpec, config: object, avoided: readonly string[]): Promise<void> {
    const { api, isPodman } = await this.#engine.version();
    const needsGateways = !isPodman && APIS_THAT_NEED_GATEWAYS.includes(api);
    const choosesAll = needsGateways && api !== API_WITHOUT_POOLS;
    const choosesSubnets = choosesAll || (await this.#mayCover(avoided, isPodman));
    // Newer engines assign IPv6 subnets from a random prefix, which is not among their pools.
    const open = choosesAll ? network : { ...network, enableIpv6: false };
    const refused = [...avoided];
    for (let attempt = 1; ; attempt++) {
      const chosen = choosesSubnets ? await this.#chooseSubnets(open, refused) : [];
      const subnets = [...(network.subnets ?? []), ...chosen];
      const body = { ...config, IPAM: ipamOf(needsGateways ? subnets.map(withGateway) : subnets) };
      const reply = await this.#calls.call({ method: 'POST', path: '/networks/create', body });
      if (reply.status < 400) return;
      const mayBeTaken = chosen.length > 0 && /overlap/.test(refusalMessage(reply));
      if (!mayBeTaken || attempt === CREATION_ATTEMPTS) throw creationRefusal(network.name, reply);
      refused.push(...chosen.map(({ subnet }) => subnet));
    }
  }

  /** Whether the engine might choose a subnet that contains one of the addresses. */
  async #mayCover(addresses: readonly string[], isPodman: boolean): Promise<boolean> {
    if (addresses.length === 0) return false;
    const pools = isPodman ? [PODMAN_POOL] : (await this.#readPools()).map(({ Base }) => Base);
    return pools.some((pool) => addresses.some((address) => subnetContains(pool, address)));
  }

  /** Avoids what Docker avoids: its networks, and the node's routes and name servers. */
  async #chooseSubnets(network: NetworkSpec, refused: readonly string[]): Promise<SubnetSpec[]> {
    const chosen = chooseMissingSubnets(network, await this.#readPools(), [
      ...refused,
      ...(await this.list()).flatMap(subnetsOf),
      ...(await readNodeRoutes()),
      ...readNameServers(),
    ]);
    if (chosen === null) throw noFreeSubnet(network.name);
    return chosen;
  }

  async #readPools(): Promise<readonly AddressPool[]> {
    const reply = succeeded(await this.#calls.call({ method: 'GET', path: '/info' }));
    const pools = parseReply(poolsSchema, reply.text).DefaultAddressPools ?? [];
    return pools.length > 0 ? pools : BUILT_IN_POOLS;
  }

  /** Returns false if the engine keeps the network, usually because a container is on it. */
  async remove({ Id }: EngineNetwork): Promise<boolean> {
    const { status } = await this.#calls.call({ method: 'DELETE', path: `/networks/${Id}` });
    return status < 400 || status === 404;
  }

  async connect(network: string, container: string, endpoint: object): Promise<void> {
    const body = { Container: container, EndpointConfig: endpoint };
    const path = `/networks/${network}/connect`;
    succeeded(await this.#calls.call({ method: 'POST', path, body }));
  }
}

function ipamOf(subnets: readonly SubnetSpec[]): object | undefined {
  const Config = subnets.map(({ gateway, range, subnet }) => ({
    Subnet: subnet,
    Gateway: gateway,
    IPRange: range,
  }));
  return Config.length === 0 ? undefined : { Driver: 'default', Config };
}

/** Matches on text, because the engines have no error codes. */
function creationRefusal(name: string, reply: EngineReply): CodedError {
  const message = refusalMessage(reply);
  if (/fully subnetted|non-overlapping IPv. address pool|could not find free subnet/.test(message))
    return noFreeSubnet(name);
  return new CodedError('runtime_failed', `cannot create network ${name}: ${message}`);
}

function noFreeSubnet(name: string): CodedError {
  return new CodedError(
    'node_unsuitable',
    `the engine has no free subnet for network ${name}; set its subnets, or enlarge the engine's default-address-pools`,
  );
}
