/** The call that asks a child cluster to rehearse. */
import type { NodeCall } from '../../../core/model/messages/node-call.ts';
import { writeSpec } from '../../../core/model/spec/stored-spec.ts';
import { planLimits } from './limits.ts';
import {
  type RehearsalRequest,
  type RehearsalResponse,
  rehearsalRequestSchema,
  rehearsalResponseSchema,
} from './schema.ts';

export const REHEARSE: NodeCall<object, RehearsalResponse> = {
  method: 'POST',
  // A dry run counts as a read, so it causes no election in a group that leads on demand.
  path: '/v1/rehearsal?dryRun=true',
  input: rehearsalRequestSchema,
  output: rehearsalResponseSchema,
  timeoutMs: planLimits.planSiteMs,
};

/** Converts the specs to the form in which they are sent. */
export function encodeRehearsal(request: RehearsalRequest): object {
  const messages = request.messages.map(({ afterMs, message }) => {
    const set = message.set.map((one) => ({ ...one, spec: writeSpec(one.spec) }));
    return { afterMs, message: { ...message, set } };
  });
  return { ...request, messages };
}
