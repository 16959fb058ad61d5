import { expect, test } from 'vitest';
import { hostAllowanceSchema } from '../model/host-allowance.ts';
import { readSpec } from '../model/spec/stored-spec.ts';
import { validate } from '../model/validation.ts';
import { beyondAllowance, describeHostAccess, hostAccessOf } from './host-access.ts';

const PROCESS = { runtime: 'process', command: ['web'] };
const CONTAINER = { runtime: 'container', image: 'web' };
const mount = (source: string, readOnly = false) => ({
  ...CONTAINER,
  mounts: [{ source, target: '/data', readOnly }],
});

function beyond(spec: object, allow: object = {}): string[] {
  // Unlike a manifest, a stored spec can have a path with "..".
  const access = hostAccessOf(readSpec(spec));
  return beyondAllowance(access, hostAllowanceSchema.parse(allow)).map(describeHostAccess);
}

test.for([
  ['the mount /srv (writable)', mount('/srv'), { mounts: [{ path: '/srv' }] }],
  ['the mount / (read-only)', mount('/', true), { mounts: [{ path: '/', readOnly: true }] }],
  [
    'the mount /mnt (writable)',
    {
      ...CONTAINER,
      mounts: [{ source: '/mnt', target: '/m', readOnly: true, propagation: 'rslave' }],
    },
    { mounts: [{ path: '/mnt' }] },
  ],
  ['the network of the node', { ...CONTAINER, hostNetwork: true }, { hostNetwork: true }],
  [
    'the capability NET_ADMIN',
    { ...CONTAINER, capabilities: { add: ['CAP_NET_ADMIN'] } },
    { capabilities: ['NET_ADMIN'] },
  ],
  [
    'the capability BPF',
    { ...CONTAINER, capabilities: { add: ['BPF'] } },
    { capabilities: ['ALL'] },
  ],
  [
    'the device /dev/ttyUSB0',
    { ...CONTAINER, devices: [{ source: '/dev/ttyUSB0' }] },
    { devices: ['/dev/ttyUSB0'] },
  ],
  [
    'the external network proxy',
    { ...CONTAINER, networks: [{ name: 'proxy', external: true }, { name: 'own' }] },
    { externalNetworks: ['proxy'] },
  ],
  [
    'the network driver macvlan and its options',
    { ...CONTAINER, networks: [{ name: 'lan', driver: 'macvlan' }] },
    { networkDrivers: ['macvlan'] },
  ],
  [
    'the network driver bridge and its options',
    { ...CONTAINER, networks: [{ name: 'lan', driverOptions: { mtu: '1400' } }] },
    { networkDrivers: ['bridge'] },
  ],
  [
    'the subnet 172.28.5.0/24',
    { ...CONTAINER, networks: [{ name: 'own', subnets: [{ subnet: '172.28.5.0/24' }] }] },
    { subnets: ['172.28.0.0/16'] },
  ],
  ['the device gpu', { ...PROCESS, resources: { devices: { gpu: 1 } } }, { devices: ['gpu'] }],
  ['directPull', { ...CONTAINER, directPull: true }, { directPull: true }],
  ['the port 80', withRoute({ path: '/', certificate: 'a', port: 8443 }), { ports: [80] }],
  ['the port 443', withRoute({ tls: 'auto', port: 8443, httpPort: 'none' }), { ports: [443] }],
  ['the user pi', { ...PROCESS, user: 'pi' }, { users: ['pi'] }],
  ['isolation: none', { ...PROCESS, isolation: 'none' }, { unisolated: true }],
  ['the port 22', { ...PROCESS, ports: [{ hostPort: 22 }] }, { ports: [22] }],
  ['the port 443', { ...PROCESS, ports: [{}], publish: [{ port: 443 }] }, { ports: [443] }],
  ['the user pi', { variants: [CONTAINER, { ...PROCESS, user: 'pi' }] }, { users: ['pi'] }],
] as const)('%s needs an allowance', ([text, spec, allow]) => {
  expect(beyond(spec)).toEqual([text]);
  expect(beyond(spec, allow)).toEqual([]);
});

test.for<[string, object, object]>([
  ['privileged mode', { privileged: true }, { privileged: true }],
  [
    'the security option apparmor=unconfined',
    { securityOptions: ['no-new-privileges', 'apparmor:unconfined'] },
    { securityOptions: ['apparmor=unconfined'] },
  ],
  [
    'the security option seccomp=unconfined',
    { securityOptions: ['seccomp={"defaultAction":"SCMP_ACT_ALLOW"}'] },
    { securityOptions: ['seccomp:unconfined'] },
  ],
  [
    'the security option no-new-privileges=false',
    { securityOptions: ['no-new-privileges:false'] },
    { securityOptions: ['no-new-privileges=false'] },
  ],
  ['the engine runtime runc', { engineRuntime: 'runc' }, { engineRuntimes: ['runc'] }],
  ['the pid namespace of the node', { pid: 'host' }, { hostNamespaces: ['pid'] }],
  ['the ipc namespace of the node', { ipc: 'host' }, { hostNamespaces: ['ipc'] }],
  ['the uts namespace of the node', { uts: 'host' }, { hostNamespaces: ['uts'] }],
  ['the user namespace of the node', { usernsMode: 'host' }, { hostNamespaces: ['user'] }],
  ['the cgroup namespace of the node', { cgroupns: 'host' }, { hostNamespaces: ['cgroup'] }],
  [
    'the device rule c 188:* rmw',
    { deviceCgroupRules: ['c 188:* rmw'] },
    { deviceCgroupRules: ['c 188:* rmw'] },
  ],
  [
    'the MAC address 02:00:00:00:00:ab',
    { macAddress: '02:00:00:00:00:aB' },
    { macAddresses: ['02:00:00:00:00:Ab'] },
  ],
  [
    'the sysctl net.ipv4.conf.all.proxy_arp',
    { sysctls: { 'net.ipv4.conf.all.proxy_arp': 1 } },
    { sysctls: ['net.ipv4.conf.all.proxy_arp'] },
  ],
  [
    'a raised ulimit memlock',
    { ulimits: { memlock: { soft: 0, hard: -1 } } },
    { ulimits: ['memlock'] },
  ],
  [
    'a raised ulimit rtprio',
    { ulimits: { rtprio: { soft: 1, hard: 1 } } },
    { ulimits: ['rtprio'] },
  ],
  ['priority over other instances', { oomScoreAdjust: 0 }, { priority: true }],
  [
    'priority over other instances',
    { resources: { limits: { cpuShares: 1025 } } },
    { priority: true },
  ],
])('host-access/every-field-classified: %s needs an allowance', ([text, fields, allow]) => {
  expect(beyond({ ...CONTAINER, ...fields })).toEqual([text]);
  expect(beyond({ ...CONTAINER, ...fields }, allow)).toEqual([]);
});

test('the harmless values of engine options need no allowance', () => {
  const fields = {
    privileged: false,
    securityOptions: ['no-new-privileges:true'],
    ipc: 'shareable',
    cgroupns: 'private',
    sysctls: { 'net.core.somaxconn': 1024 },
    ulimits: { nofile: { soft: 65_536, hard: 65_536 }, nproc: { soft: -1, hard: -1 } },
    oomScoreAdjust: 500,
    resources: { limits: { cpuShares: 1024 } },
  };
  expect(beyond({ ...CONTAINER, ...fields })).toEqual([]);
});

test('these give no access to the machine', () => {
  const dropped = { capabilities: { drop: ['ALL'] }, hostNetwork: false };
  expect(beyond({ ...CONTAINER, ...dropped, user: '0', tmpfs: [{ path: '/tmp' }] })).toEqual([]);
  expect(beyond({ ...PROCESS, workingDir: '/etc', ports: [{ hostPort: 1024 }] })).toEqual([]);
});

test('an allowed subnet does not allow a larger one', () => {
  const networks = [{ name: 'own', subnets: [{ subnet: '172.28.0.0/15' }] }];
  const allow = { subnets: ['172.28.0.0/16'] };
  expect(beyond({ ...CONTAINER, networks }, allow)).toEqual(['the subnet 172.28.0.0/15']);
});

test('host-access/exact-path: an allowance is for exactly its path', () => {
  const allow = { mounts: [{ path: '/srv/shop/' }, { path: '/var/log', readOnly: true }] };
  const isAllowed = (source: string, readOnly = false) =>
    beyond(mount(source, readOnly), allow).length === 0;
  for (const same of ['/srv/shop', '//srv/./shop/']) expect(isAllowed(same), same).toBe(true);
  for (const other of ['/srv', '/srv/shop2', '/srv/shop/link', '/srv/shop/..', '/srv/x/../shop'])
    expect(isAllowed(other), other).toBe(false);
  expect([isAllowed('/var/log', true), isAllowed('/var/log')]).toEqual([true, false]);
});

test('an allowance is for exactly its capability, device, user or port', () => {
  const allow = { capabilities: ['NET_ADMIN'], devices: ['usb', '/dev/tty'], ports: [80] };
  const wanted = { capabilities: { add: ['ALL'] }, devices: [{ source: '/dev/tty/../sda' }] };
  expect(beyond({ ...CONTAINER, ...wanted, ports: [{ hostPort: 22 }] }, allow)).toHaveLength(3);
  expect(beyond({ ...PROCESS, user: 'docker' }, { users: ['pi'] })).toHaveLength(1);
});

test.for([
  [{ mounts: [{ path: 'srv' }] }, 'an absolute path'],
  [{ mounts: [{ path: '/srv/../etc' }] }, 'a path without ".."'],
  [{ mounts: [{ path: '/srv/a', readOnly: true }, { path: '/srv' }] }, 'turn it into a link'],
  [{ devices: ['/etc/shadow'] }, 'a path such as /dev/ttyUSB0'],
  [{ ports: [8080] }, '1023'],
] as const)('refuses the allowance %j', ([allow, text]) => {
  expect(validate(hostAllowanceSchema, allow)).toMatchObject({
    error: [{ message: expect.stringContaining(text) }],
  });
});

function withRoute(route: object) {
  return { ...PROCESS, ports: [{}], publish: [{ host: 'shop.example.org', ...route }] };
}
