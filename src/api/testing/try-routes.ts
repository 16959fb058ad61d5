/**
 * Sends each request of route-cases.ts as each user, and reports wrong answers. It works with any
 * orchestrator that has the things of two teams: one in memory, or a real one.
 */
import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import {
  blobOfSubject,
  blobPathOf,
  CUSTOM_KIND,
  contentOf,
  fullNameOf,
  keyOf,
  manifestOf,
  ROUTE_CASES,
  type RouteCase,
  type RouteRequest,
  runOf,
  type Subject,
  type UserName,
} from './route-cases.ts';

/** All names, values and output of a team contain its name. */
export const OWN: Subject = { namespace: 'team-a', name: 'tulip' };
export const OTHER: Subject = { namespace: 'team-b', name: 'walnut' };
/** Changes go to a name that does not exist, so that the things of the team stay. */
const OWN_ABSENT: Subject = { ...OWN, name: 'spare' };
const OTHER_ABSENT: Subject = { ...OTHER, name: 'absent' };

export interface RouteResponse {
  readonly status: number;
  readonly text: string;
}
export type SendRequest = (request: RouteRequest) => Promise<RouteResponse>;

/** `through`: the clusters on the way to the orchestrator. */
export function senderOfRequests(
  open: (options: RequestOptions) => ClientRequest,
  token: string,
  through: readonly string[] = [],
): SendRequest {
  const prefix = `/v1/${through.map((cluster) => `clusters/${cluster}/api/`).join('')}`;
  return async ({ body, method, path }) => {
    const isPiece = typeof body === 'string';
    const text = isPiece ? body : (JSON.stringify(body) ?? '');
    const type = isPiece ? 'application/octet-stream' : 'application/json';
    const framing =
      body === undefined ? {} : { 'content-type': type, 'content-length': text.length };
    const headers = { authorization: `Bearer ${token}`, ...framing };
    const outgoing = open({ method, headers, path: path.replace('/v1/', prefix) });
    return readUntilSynced(
      await new Promise((resolve, reject) => {
        outgoing.once('response', resolve).once('error', reject).end(text);
      }),
    );
  };
}

async function readUntilSynced(incoming: IncomingMessage): Promise<RouteResponse> {
  let text = '';
  for await (const chunk of incoming.setEncoding('utf8')) {
    text += chunk;
    if (text.includes('event: synced\n')) break;
  }
  return { status: incoming.statusCode ?? 0, text };
}

/** Declares a thing of each kind for a team. Throws if a request is refused. */
export async function declareTeam(send: SendRequest, subject: Subject): Promise<void> {
  const namespace = { ...manifestOf('Namespace', subject), metadata: { name: subject.namespace } };
  const kinds = ['Config', 'Secret', 'Artifact', 'Queue', 'Task', 'Service', 'Topology'];
  const resources = [
    namespace,
    { ...manifestOf('Kind', subject), metadata: { name: CUSTOM_KIND } },
    ...[...kinds, 'Application', CUSTOM_KIND].map((kind) => manifestOf(kind, subject)),
  ];
  const objects = [{ key: keyOf(subject), ...blobOfSubject(subject) }];
  const runs = [{ id: runOf(subject), name: fullNameOf(subject) }];
  for (const request of [
    { method: 'PUT', path: blobPathOf(subject), body: contentOf(subject) },
    { method: 'POST', path: '/v1/apply', body: { resources } },
    { method: 'POST', path: '/v1/objects', body: { objects } },
    { method: 'POST', path: '/v1/runs', body: { runs } },
  ]) {
    const { status, text } = await send(request);
    if (status !== 200 || text.includes('"refused"')) throw new Error(`${request.path}: ${text}`);
  }
}

/** Returns what is wrong with the answers for this user. `instances`: ids, by namespace. */
export async function tryAllRoutes(
  user: UserName,
  send: SendRequest,
  instances: Readonly<Record<string, string>> = {},
): Promise<string[]> {
  const withInstance = (subject: Subject) =>
    subject === OWN || subject === OTHER
      ? { ...subject, instance: instances[subject.namespace] }
      : subject;
  const problems: string[] = [];
  let seen = '';
  for (const routeCase of ROUTE_CASES) {
    const request = (subject: Subject) => routeCase.request(withInstance(subject));
    const { answers, problem } = await tryRoute(user, send, { ...routeCase, request });
    const leak = user === 'admin' ? undefined : answers.find((answer) => isLeak(user, answer));
    if (leak) problems.push(`${routeCase.route} shows too much: ${leak.text.slice(0, 2_000)}`);
    if (problem) problems.push(`${routeCase.route} ${problem}: ${answers.at(-1)?.text}`);
    seen += answers.map(({ text }) => text).join();
  }
  // Otherwise the search for the other team would prove nothing.
  const shown = { admin: [OWN, OTHER], provider: [], unbound: [] }[user as string] ?? [OWN];
  for (const subject of shown)
    for (const text of [contentOf(subject), `output of ${subject.name}\n`])
      if (!seen.includes(text)) problems.push(`no answer has "${text}"`);
  return problems;
}

async function tryRoute(user: UserName, send: SendRequest, { allowed, request }: RouteCase) {
  const isRead = request(OWN).method === 'GET';
  const own = await send(request(isRead ? OWN : OWN_ABSENT));
  const answers = [own];
  const result = (problem?: string) => ({ answers, problem });
  if (allowed === 'anyone') return result();
  if (allowed === 'members')
    return result(own.text.includes('certificate_refused') ? undefined : 'accepts a token');
  if (own.status === 500) return result('fails');
  if (!allowed.includes(user))
    return result(own.text.includes('lacks the permission') ? undefined : 'is not refused');
  if (own.status === 403) return result('is refused');
  const namesSubject = JSON.stringify(request(OWN)) !== JSON.stringify(request(OTHER));
  if (!namesSubject || (user === 'admin' && !isRead)) return result();
  const other = await send(request(OTHER));
  answers.push(other);
  if (user === 'admin') return result();
  const absent = await send(request(OTHER_ABSENT));
  const [first, second] = [other, absent].map(({ text }) => text.replace(/[0-9a-f]{64}/g, ''));
  if (first !== second) return result(`shows what exists, unlike ${second}`);
  const isBlob = request(OWN).path.startsWith('/v1/blobs/');
  return result(other.status === 403 || isBlob ? undefined : 'reaches the other team');
}

/** A refusal repeats the namespace of its request. */
function isLeak(user: UserName, { status, text }: RouteResponse): boolean {
  const hidden = user === 'provider' || user === 'unbound' ? [OWN, OTHER] : [OTHER];
  return hidden.some(
    ({ name, namespace }) => text.includes(name) || (status !== 403 && text.includes(namespace)),
  );
}
