import { readFileSync } from 'node:fs';

/** Tendril's systemd unit disables leases, and a test about them would then prove nothing. */
export function requireLeases(): void {
  if (Number(readFileSync('/proc/sys/fs/leases-enable', 'utf8')) === 0)
    throw new Error('This test needs file leases. Run sysctl fs.leases-enable=1.');
}
