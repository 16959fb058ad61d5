import { CodedError } from '../../core/model/errors.ts';
import { type CaHistory, caResponseSchema } from '../../core/model/messages/join.ts';
import { fingerprintOfCa, lineageOf } from '../../formats/pinned-ca.ts';
import { accept } from './accept.ts';
import type { ApiTransport } from './transport.ts';

/**
 * Returns the server's current and former CAs. Any CA can sign the root's public key and report the
 * root as its successor, so a successor has to confirm the rotation. Throws if it does not.
 */
export async function fetchCaHistory(transport: ApiTransport): Promise<CaHistory> {
  // A rotation between the report and its confirmation makes the two differ.
  const history = (await fetchConfirmed(transport)) ?? (await fetchConfirmed(transport));
  if (history) return history;
  const what = `${transport.server} reports a different CA from the one that you trust for it`;
  throw new CodedError('certificate_refused', what);
}

async function fetchConfirmed(transport: ApiTransport): Promise<CaHistory | null> {
  const ask = async (at: ApiTransport) => accept(caResponseSchema, await at.json('GET', '/v1/ca'));
  const reported = await ask(transport);
  const verified = fingerprintOfCa(transport.trustedCaPem?.trim() ?? '') ?? '';
  if (lineageOf(reported).at(-1) === verified) return reported;
  if (!lineageOf(reported).includes(verified)) return null;
  const successor = transport.withoutToken(reported.caPem);
  const confirmed = await ask(successor).finally(() => successor.close());
  const isConfirmed = confirmed.caPem === reported.caPem && lineageOf(confirmed).includes(verified);
  return isConfirmed ? confirmed : null;
}
