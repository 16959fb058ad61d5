import type { Socket } from 'node:net';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { dial } from '../../io/dial.ts';

/** Opens a TCP connection. Rejects with `unreachable`. */
export function dialTcp(host: string, port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = dial({ host, port, allowHalfOpen: true, noDelay: true });
    const fail = (problem: string): void => {
      socket.destroy();
      reject(new CodedError('unreachable', `${host}:${port} (${problem})`));
    };
    const timer = setTimeout(() => fail('no response'), limits.connectMs);
    socket.once('close', () => clearTimeout(timer));
    socket.once('connect', () => {
      clearTimeout(timer);
      resolve(socket);
    });
    socket.on('error', (error) => fail(error.message));
  });
}
