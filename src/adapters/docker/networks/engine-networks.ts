/** The network calls of the Docker Engine API. */
import * as z from 'zod/mini';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type EngineCalls,
  type EngineReply,
  parseReply,
  refusalMessage,
  succeeded,
} from '../engine/engine-http.ts';
import { networkSchema } from '../engine/engine-schemas.ts';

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
  readonly #calls: EngineCalls;

  constructor(calls: EngineCalls) {
    this.#calls = calls;
  }

  /**
   * Lists all networks of the engine. Callers search this list, because the engine's own lookup of
   * a name also matches the beginning of another network's id.
   */
  async list(): Promise<readonly EngineNetwork[]> {
    const reply = succeeded(await this.#calls.call({ method: 'GET', path: '/networks' }));
    return parseReply(z.array(namedNetworkSchema), reply.text);
  }

  /** `name` is the network's name in the spec, for error messages. */
  async create(name: string, body: object): Promise<void> {
    const reply = await this.#calls.call({ method: 'POST', path: '/networks/create', body });
    if (reply.status >= 400) throw creationRefusal(name, reply);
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

/** Matches on text, because the engines have no error codes. */
function creationRefusal(name: string, reply: EngineReply): CodedError {
  const message = refusalMessage(reply);
  if (/fully subnetted|non-overlapping IPv. address pool|could not find free subnet/.test(message))
    return new CodedError(
      'node_unsuitable',
      `the engine has no free subnet for network ${name}; set its subnets, or enlarge the engine's default-address-pools`,
    );
  return new CodedError('runtime_failed', `cannot create network ${name}: ${message}`);
}
