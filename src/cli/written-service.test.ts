import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type ServiceManifest, serviceSchema } from '../core/model/spec/service.ts';
import { topologySpecSchema } from '../features/micro-clouds/core/topology.ts';
import { writtenResource } from './written-service.ts';

function roundTrip(manifest: ServiceManifest) {
  const read = serviceSchema.parse(manifest);
  const written = writtenResource('Service', read.metadata.name, {
    labels: read.metadata.labels,
    spec: read.spec,
  });
  return { read, written, again: serviceSchema.parse(written) };
}

const base = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'web' } } as const;

describe('a written service', () => {
  it('keeps an empty entrypoint', () => {
    const spec = { runtime: 'container', image: 'x', entrypoint: [], command: ['y'] };
    const { again, read } = roundTrip({ ...base, spec } as ServiceManifest);
    expect(again).toEqual(read);
  });

  it('has amounts with units', () => {
    const { written } = roundTrip({
      ...base,
      spec: {
        runtime: 'process',
        command: ['x'],
        resources: { cpu: 0.25, memory: 64 * 2 ** 20, disk: 1_000_000 },
        stopGrace: 90_000,
        disconnect: { lostAfter: 300_000 },
        health: { liveness: { command: ['ok'], interval: 90_000 } },
        ports: [{ hostPort: 80 }],
        selfOrganising: { max: 2, latency: 20 },
      },
    });
    expect(written).toEqual({
      ...base,
      spec: {
        runtime: 'process',
        command: ['x'],
        replicas: 1,
        resources: { cpu: '250m', memory: '64Mi', disk: 1_000_000 },
        update: {
          strategy: 'rolling',
          maxParallel: 1,
          provenAfter: '10s',
          deadline: '5m',
          maxFailures: 5,
          rollback: 'automatic',
        },
        restart: { policy: 'always', backoff: '1s', maxBackoff: '1m', resetAfter: '30s' },
        disconnect: { lostAfter: '5m', replace: true },
        health: { liveness: { command: ['ok'], interval: '1m30s', timeout: '1s', threshold: 3 } },
        ports: [{ name: 'http', hostPort: 80, protocol: 'tcp' }],
        selfOrganising: { min: 1, max: 2, latency: '20ms', idleAfter: '10m' },
        stopGrace: '1m30s',
      },
    });
  });

  it('is parsed into the same service', async () => {
    await fc.assert(
      fc.property(
        fc.record({
          cpu: fc.double({ min: 0, max: 1024, noNaN: true }),
          memory: fc.double({ min: 0, max: 2 ** 46, noNaN: true }),
          stopGrace: fc.double({ min: 0, max: 1e9, noNaN: true }),
          lostAfter: fc.option(fc.nat({ max: 1e9 }), { nil: undefined }),
          command: fc.option(fc.array(fc.string(), { maxLength: 3 }), { nil: undefined }),
          architecture: fc.array(fc.constantFrom('x64', 'arm64'), { maxLength: 2 }),
        }),
        ({ cpu, memory, stopGrace, lostAfter, command, architecture }) => {
          const { read, again } = roundTrip({
            ...base,
            spec: {
              runtime: 'container',
              image: 'i',
              resources: { cpu, memory },
              stopGrace,
              disconnect: { lostAfter },
              placement: { architecture },
              ...(command && { command }),
            },
          });
          expect(JSON.parse(JSON.stringify(again))).toEqual(JSON.parse(JSON.stringify(read)));
        },
      ),
    );
  });
});

it('a written topology has durations with units', () => {
  const spec = { regions: { north: { m1: { nodes: { pi: {} }, retention: '3h' } } } };
  const written = writtenResource('Topology', 'milan', {
    labels: {},
    spec: topologySpecSchema.parse(spec),
  });
  expect(written.spec).toMatchObject(spec);
});
