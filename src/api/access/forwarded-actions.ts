/**
 * Gives each orchestrator on the way of a request the audit records that the request has caused. A
 * site lists them in a header of its response, so the parent needs no knowledge of routes.
 *
 *  - audit/forwarded-actions: A request that may have changed a site leaves a record here too, even
 *    if the site's response is lost.
 */

import type { IncomingMessage } from 'node:http';
import * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { parentKey, splitServiceKey } from '../../core/base/parent-key.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { type RecordedAction, recordedActionSchema } from '../../core/model/views/audit.ts';
import type { ChildCall } from '../../io/node-client.ts';

export const ACTIONS_HEADER = 'tendril-actions';

/** If not all actions fit, the last one that does has the number of the others. */
export function formatActions(actions: readonly RecordedAction[]): string {
  let length = 0;
  const listed = actions.filter((one) => {
    length += Buffer.byteLength(JSON.stringify(one));
    return length <= limits.forwardedActionsBytes;
  });
  const more = actions.length - listed.length;
  const last = listed.at(-1);
  if (last && more > 0)
    listed.splice(-1, 1, { ...last, details: { ...last.details, moreActions: String(more) } });
  return Buffer.from(JSON.stringify(listed)).toString('base64url');
}

/** What the trail of this orchestrator says about a call that has been sent to a site. */
export function listForwardedActions(
  { child, headers, method, path }: Omit<ChildCall, 'signal'>,
  response: Pick<IncomingMessage, 'headers' | 'statusCode'> | undefined,
): RecordedAction[] {
  const isRead = (method === 'GET' && !headers?.upgrade) || /[?&]dryRun=true(?:&|$)/.test(path);
  const text = Buffer.from(String(response?.headers[ACTIONS_HEADER] ?? ''), 'base64url').toString();
  const listed = z.array(recordedActionSchema).safeParse(parseJson(text)).data;
  if (listed)
    // The only reads with a record are those of a volume's files.
    return listed.slice(0, isRead ? 1 : undefined).map(({ action, details, subject }) => ({
      action,
      subject: subjectAtParent(subject),
      details: { ...details, site: details.site ? `${child}/${details.site}` : child },
    }));
  if (isRead || (response?.statusCode ?? 0) >= 400) return [];
  // The query is left out, because it may contain the arguments of a command.
  const request = `${method} ${path.split('?', 1)[0]}`;
  const details = { request, site: child, outcome: response ? 'accepted' : 'unknown' };
  return [{ action: 'forward', subject: `node/${child}`, details }];
}

/** A site calls this orchestrator's application `parent:shop`. */
function subjectAtParent(subject: string): string {
  const kind = subject.slice(0, subject.indexOf('/') + 1);
  const { level, name } = splitServiceKey(subject.slice(kind.length));
  return level === 0 ? subject : kind + (level === 1 ? name : parentKey(name, level - 1));
}
