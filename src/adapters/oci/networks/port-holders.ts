/**
 * Binds the published ports. The kernel forwards their traffic before it reaches these sockets,
 * which only make sure that no container takes the port of another program, or the reverse.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { CodedError } from '../../../core/model/errors.ts';
import { systemCode } from '../../../io/system-code.ts';
import type { PortBinding } from './network-records.ts';

/** Returns a function that releases the port. */
export async function holdPort(binding: PortBinding): Promise<() => void> {
  const { hostAddress, hostPort, protocol } = binding;
  const holder =
    protocol === 'tcp'
      ? createServer((socket) => socket.resetAndDestroy()).listen(hostPort, hostAddress)
      : createSocket('udp4').bind(hostPort, hostAddress);
  try {
    await once(holder, 'listening');
  } catch (error) {
    holder.close();
    if (systemCode(error) === 'EADDRINUSE')
      throw new CodedError('port_in_use', `${protocol}/${hostPort} on ${hostAddress}`);
    if (systemCode(error) !== 'EADDRNOTAVAIL') throw error;
    const problem = `${hostAddress} is not an address of this node; change hostAddress`;
    throw new CodedError('runtime_failed', problem);
  }
  holder.addListener('error', () => undefined);
  holder.unref();
  return () => holder.close();
}
