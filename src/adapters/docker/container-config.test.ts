import { expect, test } from 'vitest';
import { assert } from '../../core/base/assert.ts';
import { readPlainSpec } from '../../core/model/spec/stored-spec.ts';
import { containerConfig } from './container-config.ts';
import { findDifferences } from './container-inspection.ts';

const MIB = 2 ** 20;
const ENGINE = {
  isPodman: false,
  osType: 'linux',
  architecture: 'x86_64',
  cores: 2,
  memoryLimit: true,
  cpuLimit: true,
  imageDirectory: null,
};

/** Reads the spec as a node does, without the rules that `apply` checks. */
function configOf(fields: object) {
  const spec = readPlainSpec({ runtime: 'container', image: 'a', ...fields });
  assert(spec.runtime === 'container', 'a container');
  const assignment = { id: 'a-1', service: 'a', spec };
  const request = { assignment, hostPorts: { http: 8080 }, address: '192.0.2.1' };
  return containerConfig('n', request, spec, ENGINE);
}

/** The request as the engine receives it. */
const bodyOf = (fields: object) => JSON.parse(JSON.stringify(configOf(fields).body));

test.for<[object, object]>([
  [{ init: true }, { Init: true }],
  [{ privileged: true }, { Privileged: true, CapDrop: [] }],
  [{ pid: 'host' }, { PidMode: 'host' }],
  [{ ipc: 'shareable' }, { IpcMode: 'shareable' }],
  [{ uts: 'host' }, { UTSMode: 'host' }],
  [{ usernsMode: 'host' }, { UsernsMode: 'host' }],
  [{ cgroupns: 'private' }, { CgroupnsMode: 'private' }],
  [{ engineRuntime: 'nvidia' }, { Runtime: 'nvidia' }],
  [{ deviceCgroupRules: ['c 188:* rmw'] }, { DeviceCgroupRules: ['c 188:* rmw'] }],
  [{ oomScoreAdjust: 0 }, { OomScoreAdj: 0 }],
  [
    { securityOptions: ['label:type:a', 'systempaths=unconfined'] },
    { SecurityOpt: ['label=type:a', 'no-new-privileges'], MaskedPaths: [], ReadonlyPaths: [] },
  ],
  [
    { resources: { limits: { pids: 9, cpuset: '0', cpuShares: 90 } } },
    { PidsLimit: 9, CpusetCpus: '0', CpuShares: 90 },
  ],
])('passes %j to the engine, and replaces the container for it', ([fields, HostConfig]) => {
  expect(bodyOf(fields)).toMatchObject({ HostConfig });
  expect(configOf(fields).fingerprint).not.toBe(configOf({}).fingerprint);
});

test('a limit replaces the reservation as the limit, and 0 sets none', () => {
  const limitsOf = (limits: object) => {
    const { HostConfig } = bodyOf({ resources: { cpu: 0.5, memory: '32Mi', limits } });
    const { Memory, MemoryReservation, MemorySwap, NanoCpus } = HostConfig;
    return [NanoCpus / 1e9, Memory / MIB, MemorySwap / MIB, MemoryReservation / MIB];
  };
  expect(limitsOf({})).toEqual([0.5, 32, 32, NaN]);
  expect(limitsOf({ cpu: 4, memory: '64Mi' })).toEqual([2, 64, NaN, 32]);
  expect(limitsOf({ memorySwap: '1Gi' })).toEqual([0.5, 32, 1024, NaN]);
  expect(limitsOf({ cpu: 0, memory: 0 })).toEqual([NaN, NaN, NaN, 32]);
});

test('a port with a hostAddress is also open on loopback, for checks and connections', () => {
  const fields = { ports: [{ containerPort: 53, hostAddress: '192.0.2.7' }] };
  expect(configOf(fields).endpoints).toEqual([{ name: 'http', address: '192.0.2.7', port: 8080 }]);
  expect(bodyOf(fields).HostConfig.PortBindings).toEqual({
    '53/tcp': ['192.0.2.7', '127.0.0.1'].map((HostIp) => ({ HostIp, HostPort: '8080' })),
  });
});

test('with plainEnvironment a container gets only its own variables', () => {
  const fields = { ports: [{ containerPort: 80 }], env: { 'a.b': 'c' } };
  expect(bodyOf(fields).Env).toContain('PORT=80');
  expect(bodyOf({ ...fields, plainEnvironment: true }).Env).toEqual(['a.b=c']);
});

test('the node refuses options that apply would have refused', () => {
  const containerLabels = { 'tendril.instance': 'db-1' };
  expect(() => configOf({ containerLabels })).toThrow('are reserved');
  expect(() => configOf({ sysctls: { 'kernel.core_pattern': '|/a' } })).toThrow('whole node');
});

test.for<[object, object, string]>([
  [{}, { PidMode: 'host' }, 'its PidMode is host'],
  [{}, { IpcMode: 'container:db' }, 'its IpcMode is container:db'],
  [{ cgroupns: 'private' }, { CgroupnsMode: 'host' }, 'its CgroupnsMode is host'],
  [
    {},
    { SecurityOpt: ['no-new-privileges', 'seccomp:unconfined'] },
    'it has the security option seccomp=unconfined',
  ],
  [{}, { DeviceCgroupRules: ['a *:* rwm'] }, 'it has the device rule a *:* rwm'],
  [{}, { Sysctls: { 'kernel.sem': '1' } }, 'it has the sysctl kernel.sem'],
  [{ readOnlyRoot: true }, { ReadonlyRootfs: false }, 'its root is writable'],
  [{ securityOptions: ['no-new-privileges'] }, { SecurityOpt: [] }, 'it lacks no-new-privileges'],
  [{ engineRuntime: 'runsc' }, { Runtime: 'runc' }, 'its runtime is not runsc'],
])('docker/inspect-before-start: notices that %j became %j', ([fields, changes, difference]) => {
  const body = bodyOf(fields);
  expect(findDifferences(body, body, false)).toEqual([]);
  const container = { HostConfig: { ...body.HostConfig, ...changes } };
  expect(findDifferences(body, container, false)).toEqual([difference]);
});
