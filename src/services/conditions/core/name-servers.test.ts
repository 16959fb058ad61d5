import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { ContainerNameServers } from './name-servers.ts';

const container = (more = {}) => ({
  id: 'db-1',
  service: 'db',
  spec: serviceSpecSchema.parse({ runtime: 'container', image: 'db', ...more }),
});

test.each([
  ['a boot before DHCP', [], ['10.0.0.1'], true],
  ['a new router', ['192.168.1.1'], ['10.0.0.1'], true],
  ['a further server', ['10.0.0.1'], ['10.0.0.2', '10.0.0.1'], false],
  ['a lost lease', ['10.0.0.1'], [], false],
])('after %s', (_, before, after, isOutdated) => {
  let servers: readonly string[] = before;
  const check = new ContainerNameServers(() => servers);
  check.noteStart(container());
  servers = after;
  expect(check.findOutdated(() => true) !== null).toBe(isOutdated);
  check.noteStart(container());
  expect(check.findOutdated(() => true)).toBeNull();
});

test('a container with its own name servers, or one that is gone, does not count', () => {
  let servers = ['10.0.0.1'];
  const check = new ContainerNameServers(() => servers);
  check.noteStart(container({ dns: ['9.9.9.9'] }));
  check.noteStart({ ...container(), id: 'db-2' });
  servers = ['10.0.0.2'];
  expect(check.findOutdated((id) => id === 'db-1')).toBeNull();
});
