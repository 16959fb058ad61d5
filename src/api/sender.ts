/** The sender of a request, for the audit trail. */
import type { FastifyRequest } from 'fastify';
import { parseJson } from '../core/base/parse-json.ts';
import { tolerant } from '../core/model/compatibility.ts';
import { parseToken } from '../core/model/token.ts';
import { type Sender, senderSchema } from '../core/model/views/audit.ts';
import { bearerToken } from './access/authentication.ts';
import type { ApiComponents } from './context.ts';

/** The header in which the parent reports the origin of a request that it forwards. */
const SENDER_HEADER = 'tendril-sender';
const SENDER_HEADER_LENGTH = 2_000;

type SenderContext = Pick<ApiComponents, 'addressOf' | 'name'>;

/**
 * Describes the sender of a request for the audit trail. Call it after access has been checked.
 * Returns undefined on routes that need no token.
 */
export function senderOf(context: SenderContext, request: FastifyRequest): Sender | undefined {
  const { identity, name } = request.principal;
  if (name === '') return undefined;
  const trace = request.trace?.context;
  const text = bearerToken(request.headers.authorization);
  // Only the parent gets here without a token.
  if (text === undefined) return { ...senderAtParent(request), name, trace };
  const token = parseToken(text);
  const address = context.addressOf?.(request.raw);
  const subject = identity?.subject && `sub:${identity.subject}`;
  return { name, token: token.ok ? token.value.id : subject, address, trace };
}

/** Builds the header that tells a cluster who originally sent a forwarded request. */
export function senderHeader(
  context: SenderContext,
  request: FastifyRequest,
): Record<string, string> {
  const { address, parents = [], token } = senderOf(context, request) ?? {};
  const sender = { name: '', token, address, parents: [...parents, context.name?.() ?? ''] };
  return { [SENDER_HEADER]: JSON.stringify(sender) };
}

function senderAtParent({ headers }: FastifyRequest): Sender | undefined {
  const text = headers[SENDER_HEADER];
  if (typeof text !== 'string' || text.length > SENDER_HEADER_LENGTH) return undefined;
  return tolerant(senderSchema).safeParse(parseJson(text)).data;
}
