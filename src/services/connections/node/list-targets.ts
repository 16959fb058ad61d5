import { text } from 'node:stream/consumers';
import type { Tunnel } from '../../../adapters/streams/tunnel.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  type ConnectionScope,
  FINAL_REFUSALS,
  INSTANCE,
  SCOPE,
  SERVICE,
  type ServiceTarget,
  serviceTargetsSchema,
} from '../../../core/model/messages/connections.ts';
import { parseBounded } from '../../../core/model/validation.ts';

/** Asks the other end for the ready instances of a used service. Rejects with a `CodedError`. */
export async function listTargets(
  tunnel: Tunnel,
  instance: string | undefined,
  service: string,
  scope?: ConnectionScope,
): Promise<readonly ServiceTarget[]> {
  const use = headersOfUse(instance, service, scope);
  const { stream } = await tunnel.open(use, limits.serviceStartMs + limits.tunnelOpenMs);
  const targets = parseBounded(serviceTargetsSchema, parseJson(await text(stream).catch(() => '')));
  if (targets.success) return targets.data;
  throw new CodedError('unreachable', `the list of the instances of ${service} is incomplete`);
}

export function headersOfUse(
  instance: string | undefined,
  service: string,
  scope: ConnectionScope,
): Record<string, string> {
  return {
    ...(instance && { [INSTANCE]: instance }),
    ...(scope && { [SCOPE]: scope }),
    [SERVICE]: service,
  };
}

/**
 * Whether the error is a definitive response about a service. After any other error, a retry may
 * succeed.
 */
export function isRefusal(
  error: unknown,
): error is CodedError & { code: (typeof FINAL_REFUSALS)[number] } {
  return error instanceof CodedError && FINAL_REFUSALS.some((code) => code === error.code);
}
