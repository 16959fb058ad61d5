import { text } from 'node:stream/consumers';
import type { Tunnel } from '../adapters/streams/tunnel.ts';
import { limits } from '../core/base/limits.ts';
import { parseJson } from '../core/base/parse-json.ts';
import {
  INSTANCE,
  SERVICE,
  type ServiceTarget,
  serviceTargetsSchema,
} from '../core/model/connections.ts';
import { CodedError } from '../core/model/errors.ts';

/** Asks the other end for the ready instances of a used service. Rejects with a `CodedError`. */
export async function listTargets(
  tunnel: Tunnel,
  instance: string | undefined,
  service: string,
): Promise<readonly ServiceTarget[]> {
  const use = { ...(instance && { [INSTANCE]: instance }), [SERVICE]: service };
  const { stream } = await tunnel.open(use, limits.serviceStartMs + limits.tunnelOpenMs);
  const targets = serviceTargetsSchema.safeParse(parseJson(await text(stream).catch(() => '')));
  if (targets.success) return targets.data;
  throw new CodedError('unreachable', `the list of the instances of ${service} is incomplete`);
}
