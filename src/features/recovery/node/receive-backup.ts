/** Takes the place of a lost orchestrator, until one of its members has returned its backup. */
import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import { Decrypter } from 'age-encryption';
import { makeAuthority } from '../../../adapters/tls/authority.ts';
import type { Shell } from '../../../cli/shell.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { readBody } from '../../../io/http-client.ts';
import { systemCode } from '../../../io/system-code.ts';
import { parseListen } from '../../../server/up/listen.ts';
import { hashOf } from '../../backups/node/copies/files.ts';
import { backupOfferSchema, OFFER_PATH } from '../core/member-copies.ts';
import type { RecoveryKey } from './recovery-key.ts';

const OFFER_BYTES = 2_048;
const IDLE_TIMEOUT_MS = 120_000;

/**
 * An empty `member` accepts the first one that connects. The sender is not authenticated, so the
 * caller has to verify the file and its name (restore/no-forgery).
 */
export async function* receiveBackup(
  member: string,
  { key, listen }: { readonly key: RecoveryKey; readonly listen: string },
  shell: Pick<Shell, 'interrupted' | 'nowMs' | 'stderr'>,
): AsyncGenerator<Uint8Array> {
  const { caKeyPem, caPem } = await makeAuthority(shell.nowMs());
  const server = createServer({ key: caKeyPem, cert: caPem, requestTimeout: 0 });
  const invited = new Set<string>();
  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method === 'PUT' && invited.has(request.url ?? '')) {
      if (!server.emit('backup', request)) request.destroy();
      return;
    }
    const body = parseJson((await readBody(request, OFFER_BYTES)).toString());
    const offer = backupOfferSchema.parse(body);
    if (offer.member !== (member || offer.member)) return void response.writeHead(404).end();
    const decrypter = new Decrypter();
    decrypter.addIdentity(key.identity);
    const secret = await decrypter.decrypt(Buffer.from(offer.challenge, 'base64')).catch(() => {
      shell.stderr.write(`warning: the backup at ${offer.member} is for another recovery key\n`);
    });
    if (!secret) return void response.writeHead(404).end();
    invited.add(`${OFFER_PATH}/${offer.member}`);
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ proof: hashOf(secret) }));
  }
  server.setTimeout(IDLE_TIMEOUT_MS);
  server.on('request', (request, response) =>
    respond(request, response).catch(() => request.destroy()),
  );
  const { host, port } = parseListen(listen);
  try {
    await once(server.listen(port, host), 'listening');
    shell.stderr.write(`Waiting on ${listen} for ${member || 'a member'} to return the backup.\n`);
    const [file] = await once(server, 'backup', { signal: shell.interrupted });
    shell.interrupted.addEventListener('abort', () => server.closeAllConnections());
    yield* file as IncomingMessage;
  } catch (error) {
    throw new CodedError(
      'unavailable',
      `no backup was received on ${listen} (${systemCode(error)})`,
    );
  } finally {
    server.close();
    server.closeAllConnections();
  }
}
