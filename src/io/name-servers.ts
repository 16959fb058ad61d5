/** The name servers of this machine. */
import { readFileSync } from 'node:fs';

export function readNameServers(): string[] {
  try {
    const lines = readFileSync('/etc/resolv.conf', 'utf8').matchAll(/^nameserver\s+(\S+)/gm);
    return [...lines].map(([, address = '']) => address);
  } catch {
    return []; // missing until DHCP has run
  }
}
