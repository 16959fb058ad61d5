/** DNS-01 with three replicas. The CA's resolver cannot reach the one that leads at first. */
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../rig/free-port.ts';
import { startGroup } from '../../rig/group.ts';
import { DNS_ZONE, startPebble } from '../../rig/pebble.ts';

const HOST = 'ulm.example.test';

test('followers answer the challenge, and the next leader renews', async () => {
  const names = ['root', 'n2', 'n3'];
  const ports = await Promise.all(names.map(freePort));
  const dnsOf = (name: string) => `127.0.0.1:${ports[names.indexOf(name)]}`;
  const group = await startGroup({
    voters: 3,
    flags: (name) => ['--dns', dnsOf(name), '--dns-zone', DNS_ZONE],
  });
  const { site } = group;
  onTestFinished(() => site.abandon());
  const first = await group.leader();
  const dnsPorts = ports.filter((_, index) => names[index] !== first);
  const pebble = await startPebble({ httpPort: 9, dnsPorts, delegated: ['ulm'] });
  onTestFinished(() => pebble.close());
  await site.cliWithInput(JSON.stringify(pebble.issuer), 'apply', '-f', '-');
  const route = { host: HOST, tls: 'auto', port: await freePort(), httpPort: 'none' } as const;
  await site.apply(first, 'shop', { replicas: 0, publish: [route] });
  const serialAt = (name: string, not = '') =>
    site.until(
      `${name} has a certificate`,
      async () => {
        const list = await site.api(name).transport.json('GET', '/v1/certificates');
        const serial = /"serial":"(\w+)"/.exec(JSON.stringify(list))?.[1];
        return serial !== not && serial;
      },
      60_000,
    );
  const before = await serialAt(first);
  await site.node(first).kill();
  const next = await group.leader(first);
  expect(await serialAt(next)).toBe(before);
  await site.cli('--context', next, 'certificate', 'renew', HOST);
  expect(await pebble.statusOf(await serialAt(next, before))).toBe('Valid');
}, 300_000);
