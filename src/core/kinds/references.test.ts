import { describe, expect, test } from 'vitest';
import type * as z from 'zod/mini';
import { must } from '../base/assert.ts';
import { CHECK_KINDS } from '../model/spec/health.ts';
import { serviceSchema, serviceSpecSchema } from '../model/spec/service.ts';
import { REFERENCE_FIELDS, withRelativeNames } from './references.ts';
import { KINDS, kindNamed } from './registry.ts';
import { resolveNames } from './resolve-names.ts';

/** The paths of all texts that a schema accepts, apart from choices and amounts. */
function textFields(schema: z.core.$ZodType, path: readonly string[] = []): string[] {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  switch (def.type) {
    case 'string':
      return [path.join('.')];
    case 'object':
      return Object.entries(def.shape).flatMap(([key, one]) => textFields(one, [...path, key]));
    case 'array':
      return textFields(def.element, [...path, '*']);
    case 'record':
      return textFields(def.valueType, [...path, '*']);
    case 'union':
      return def.options.flatMap((option) => textFields(option, path));
    case 'optional':
    case 'nullable':
    case 'default':
    case 'prefault':
    case 'readonly':
      return textFields(def.innerType, path);
    default:
      expect(['number', 'boolean', 'enum', 'literal', 'undefined', 'pipe']).toContain(def.type);
      return [];
  }
}

/** Texts that name no resource of a namespace. A new field goes here, or into references.ts. */
const OTHER_TEXTS = `
  command.* args.* entrypoint.* script image module commandLine workingDir user env.* parameters.*
  imageDigest repository ref path files.* knownHosts ca compose.labels.* compose.profiles.*
  volumes.*.owner volumes.*.subpath networkOf networks.*.name networks.*.aliases.* networks.*.driver
  networks.*.ipv4Address networks.*.ipv6Address networks.*.driverOptions.* networks.*.subnets.*.subnet
  networks.*.subnets.*.gateway networks.*.subnets.*.range hostname domainname dns.* dnsSearch.*
  dnsOptions.* extraHosts.*.name extraHosts.*.address securityOptions.* sysctls.* groupAdd.*
  stopSignal engineRuntime deviceCgroupRules.* containerLabels.* macAddress tmpfs.*.options.*
  ports.*.hostAddress resources.limits.cpuset secrets.*.templates.*
  configs.*.folder secrets.*.folder files.*.path files.*.text artifacts.*.path inputs.*.path
  outputs.*.path volumes.*.name volumes.*.path mounts.*.source mounts.*.target tmpfs.*.path
  devices.*.source devices.*.target capabilities.add.* capabilities.drop.* ports.*.name
  uses.*.names.* uses.*.port publish.*.at.* publish.*.host publish.*.path sharedWith.*
  publish.*.trustedProxies.* variants.*.runtime
  variants.*.architecture placement.architecture.* placement.labels.* placement.location
  placement.site placement.cluster placement.node select schedule.cron schedule.timeZone nodes.select data.* sha256
  prefer regions.*.*.nodes.*.name regions.*.*.nodes.*.labels.* regions.*.*.select
  regions.*.*.labels.* site sites backup.schedule backup.verify backup.timeZone backup.command.*
  volumes.*.backup.schedule volumes.*.backup.verify volumes.*.backup.timeZone
  volumes.*.backup.command.* rollout.waves.*.name rollout.waves.*.sites
`
  .trim()
  .split(/\s+/)
  .concat(
    ['dependsOn.*.service', 'health.engine.test', 'health.engine.test.*'],
    CHECK_KINDS.flatMap((kind) =>
      ['http.path', 'http.port', 'tcp.port', 'command.*'].map((field) => `health.${kind}.${field}`),
    ),
  );

const NAMESPACED = KINDS.filter(({ isNamespaced }) => isNamespaced);

describe('namespaces/explicit-references: no field that names a resource is forgotten', () => {
  test('each kind with namespaces lists its fields', () => {
    expect(Object.keys(REFERENCE_FIELDS).sort()).toEqual(NAMESPACED.map(({ kind }) => kind).sort());
  });

  // The members of an application are resolved as resources of their own kinds.
  test.each(NAMESPACED.filter((kind) => !kind.resolveMembers))('$kind', ({ kind, schema }) => {
    const texts = textFields(schema).flatMap((path) => /^spec\.(.*)/.exec(path)?.[1] ?? []);
    const references = Object.keys(REFERENCE_FIELDS[kind] ?? {});
    const unknown = texts.filter((path) => ![...references, ...OTHER_TEXTS].includes(path));
    expect([...new Set(unknown)]).toEqual([]);
    const listed = references.filter((path) => !path.startsWith('variants.'));
    expect(texts).toEqual(expect.arrayContaining(listed));
  });

  test('a variant has the fields of its runtime, which its schema does not list', () => {
    const shared = textFields(serviceSchema.shape.spec.def.options[1]);
    const references = Object.keys(REFERENCE_FIELDS.Service ?? {});
    const ofRuntimes = textFields(serviceSpecSchema).filter((path) => !shared.includes(path));
    for (const path of ofRuntimes.filter((one) => references.includes(one)))
      expect(references).toContain(`variants.*.${path}`);
  });
});

function resolve(
  kind: string,
  spec: object,
  metadata: object = { name: 'web', namespace: 'shop' },
) {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata, spec };
  return resolveNames(must(kindNamed(kind), kind).schema.parse(manifest), 'default');
}
const PROGRAM = { runtime: 'process', command: ['web'] };

test('names become full names, and views show them as the user has written them', () => {
  const written = {
    variants: [{ runtime: 'container', image: 'web', imageLogin: 'hub' }],
    secrets: [{ name: 'db' }],
    uses: [{ service: 'db' }, { service: 'auth.default' }, { service: 'db.blog' }],
    objects: [{ keys: 'carts/*' }, { keys: 'default:prices' }],
  };
  const resolved = resolve('Service', written);
  const { metadata, spec } = must(resolved.ok ? resolved.value : null, 'a service');
  expect(metadata).toEqual({ name: 'web.shop', labels: {} });
  expect(spec).toMatchObject({
    variants: [{ image: 'web', imageLogin: 'hub.shop' }],
    secrets: [{ name: 'db.shop' }],
    uses: [{ service: 'db.shop' }, { service: 'auth' }, { service: 'db.blog' }],
    objects: [{ keys: 'shop:carts/*' }, { keys: 'prices' }],
  });
  expect(withRelativeNames('Service', spec, 'shop')).toMatchObject(written);
});

test.each<[string, object, string]>([
  ['Service', { ...PROGRAM, secrets: [{ name: 'db.default' }] }, 'spec.secrets[0].name'],
  ['Service', { ...PROGRAM, configs: [{ name: 'db.blog' }] }, 'spec.configs[0].name'],
  [
    'Service',
    { variants: [{ runtime: 'container', image: 'web', imageLogin: 'hub.blog' }] },
    'spec.variants[0].imageLogin',
  ],
  ['Task', { ...PROGRAM, after: ['backup.blog'] }, 'spec.after[0]'],
  ['Task', { ...PROGRAM, outputs: [{ path: 'a', object: 'blog:a' }] }, 'spec.outputs[0].object'],
  ['ScalingPolicy', { cluster: 'milan.blog/north/m1', min: 1, max: 2 }, 'spec.cluster'],
  // The log could not be read again with these two.
  ['Service', { ...PROGRAM, uses: [{ service: 'db' }, { service: 'db.shop' }] }, 'spec.uses'],
  ['Service', { ...PROGRAM, uses: [{ service: 'db.shop', names: ['db'] }] }, 'spec.uses'],
  ['Config', { data: {}, nodes: { select: 'os=linux' } }, 'spec.nodes'],
])('namespaces/shareable-kinds: a %s with %j is refused', (kind, spec, field) => {
  expect(resolve(kind, spec)).toMatchObject({ ok: false, error: [{ field }] });
});

test('the name and the namespace of a manifest cannot contradict each other', () => {
  const metadata = { name: 'web.blog', namespace: 'shop' };
  expect(() => resolve('Service', PROGRAM, metadata)).toThrow('does not match the namespace');
});
