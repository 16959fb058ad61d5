/**
 * Terminates users' TLS connections on the instance's node (ADR 0042). The orchestrators forward
 * them without decrypting them.
 */
import { Duplex } from 'node:stream';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import { CodedError } from '../../core/model/errors.ts';
import type { HostCertificate } from '../../core/model/spec/secrets.ts';
import { parseHostCertificate } from '../../formats/host-keys.ts';
import {
  PROXY_HEADER_FIXED,
  PROXY_HEADER_START,
} from '../../services/connections/core/proxy-header.ts';

const contexts = new WeakMap<HostCertificate, SecureContext>();

/**
 * Terminates TLS on a user's connection. Returns the decrypted stream, and the PROXY protocol
 * header for the program, which is empty if there is none.
 */
export async function acceptUser(
  connection: Duplex,
  identity: HostCertificate,
): Promise<{ readonly header: Uint8Array; readonly user: Duplex }> {
  const header = await takeProxyHeader(connection);
  const secureContext =
    contexts.get(identity) ?? createSecureContext(parseHostCertificate(identity));
  contexts.set(identity, secureContext);
  // Wrap the connection, or Node would read from the socket directly and miss the bytes that were
  // already read here.
  const rest = Duplex.from({ readable: connection, writable: connection } as never);
  const user = new TLSSocket(rest as never, { isServer: true, secureContext });
  await new Promise<void>((resolve, reject) => {
    const fail = (problem: string): void => {
      connection.destroy();
      reject(new CodedError('unreachable', problem));
    };
    user.on('error', (error) => fail(error.message));
    user.once('close', () => fail('the client disconnected'));
    user.once('secure', () => resolve());
  });
  return { header, user };
}

async function takeProxyHeader(connection: Duplex): Promise<Uint8Array> {
  const first: Buffer = await read(connection, 1);
  if (first[0] !== PROXY_HEADER_START) {
    connection.unshift(first);
    return new Uint8Array();
  }
  const fixed = Buffer.concat([first, await read(connection, PROXY_HEADER_FIXED - 1)]);
  const length = fixed.readUInt16BE(PROXY_HEADER_FIXED - 2);
  return length === 0 ? fixed : Buffer.concat([fixed, await read(connection, length)]);
}

/** Reads exactly `length` bytes. Rejects if the connection closes first. */
async function read(connection: Duplex, length: number): Promise<Buffer> {
  for (;;) {
    const bytes: Buffer | null = connection.read(length);
    if (bytes?.length === length) return bytes;
    if (bytes !== null || connection.readableEnded || connection.destroyed)
      throw new CodedError('unreachable', 'the client disconnected');
    await new Promise<void>((resolve) => {
      const settle = (): void => {
        for (const event of EVENTS) connection.off(event, settle);
        resolve();
      };
      for (const event of EVENTS) connection.once(event, settle);
    });
  }
}

const EVENTS = ['readable', 'end', 'close'] as const;
