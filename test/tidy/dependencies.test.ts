import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { type Import, isForTests, type SourceFile, sourceFiles } from './source-files.ts';

interface Rule {
  /** Modules that may be imported, in addition to the module's own files. */
  readonly modules: readonly string[];
  /** Packages from the registry. */
  readonly packages: readonly string[];
  readonly node: boolean;
}

const core = (...modules: readonly string[]): Rule => ({
  modules: modules.map((module) => `core/${module}`),
  packages: ['zod/mini'],
  node: false,
});

/** An adapter implements ports with the packages of one technology. */
const adapter = (...packages: readonly string[]): Rule => ({
  modules: ['core', 'ports', 'async', 'formats', 'io', 'adapters/shared'],
  packages: ['zod/mini', ...packages],
  node: true,
});

/** The parts of the core that clients and the API may use: everything except the state machines. */
const MODEL = ['core/access', 'core/base', 'core/kinds', 'core/model', 'core/feature'];

const rules: Readonly<Record<string, Rule>> = {
  'core/base': core(),
  'core/model': core('base'),
  'core/log': core('base'),
  'core/raft': core('base', 'model', 'log'),
  'core/swim': core('base'),
  'core/uplink': core('base', 'model'),
  'core/capacity': core('base', 'model'),
  'core/placement': core('base', 'model', 'capacity'),
  'core/access': core('base', 'model'),
  'core/agent': core('access', 'base', 'model', 'capacity', 'uplink', 'feature'),
  'core/quotas': core('base', 'capacity', 'kinds', 'model', 'orchestrator', 'feature'),
  'core/kinds': core('access', 'base', 'model', 'orchestrator', 'quotas', 'feature'),
  'core/orchestrator': { ...core(), modules: ['core'] },
  'core/feature': { ...core(), modules: ['core'] },
  ports: {
    modules: ['core/base', 'core/model', 'core/raft', 'core/swim'],
    packages: [],
    node: false,
  },
  async: { modules: ['core/base', 'ports'], packages: [], node: false },
  formats: {
    modules: ['core/base', 'core/model'],
    packages: ['zod/mini', 're2js', 'ws', 'yaml'],
    node: true,
  },
  io: {
    modules: ['core/base', 'core/model', 'ports', 'async', 'formats'],
    packages: ['zod/mini'],
    node: true,
  },
  'adapters/cron': adapter('croner'),
  'adapters/dns': adapter('dns-packet'),
  'adapters/docker': adapter(),
  'adapters/ebpf': adapter('koffi'),
  'adapters/etcd': adapter(),
  'adapters/file-store': adapter(),
  'adapters/level': adapter('classic-level'),
  'adapters/log-lines': adapter('pino'),
  'adapters/memory': adapter(),
  'adapters/mqtt': adapter('aedes', 'mqtt', 'mqtt-packet', 'ws'),
  'adapters/native': adapter(),
  'adapters/nftables': adapter(),
  'adapters/oci': adapter('koffi'),
  'adapters/oidc': adapter('jose'),
  'adapters/os-meter': adapter('koffi'),
  'adapters/peer': adapter('ws'),
  'adapters/tmpfs': adapter(),
  'adapters/shared': adapter(),
  'adapters/ss': adapter(),
  'adapters/streams': adapter('koffi', 'ws'),
  'adapters/system-clock': adapter(),
  'adapters/tls': adapter('@peculiar/x509', 'reflect-metadata'),
  'adapters/udp': adapter(),
  'adapters/user-positions': adapter('mmdb-lib'),
  'adapters/versions': adapter(),
  'adapters/zstd': adapter(),
  drivers: {
    modules: ['core', 'ports', 'async', 'io', 'node'],
    packages: ['zod/mini'],
    node: true,
  },
  sim: {
    modules: ['core', 'ports', 'async', 'drivers', 'node', 'adapters/memory'],
    packages: ['zod/mini'],
    node: true,
  },
  api: {
    modules: [...MODEL, 'core/orchestrator', 'ports', 'async', 'formats', 'io'],
    packages: ['zod/mini', 'fastify', '@fastify/swagger', 'fastify-type-provider-zod'],
    node: true,
  },
  cli: {
    modules: [...MODEL, 'api', 'formats', 'io'],
    packages: [
      'zod/mini',
      'commander',
      'diff',
      'oauth4webapi',
      'openapi-fetch',
      'picocolors',
      'ws',
      'yaml',
    ],
    node: true,
  },
  node: {
    modules: [
      'core',
      'ports',
      'async',
      'formats',
      'io',
      'adapters',
      'drivers',
      'api',
      'cli',
      'server',
    ],
    packages: [
      'zod/mini',
      '@noble/ciphers/_poly1305.js',
      'acme-client',
      're2js',
      'age-encryption',
      'aws4',
      'commander',
      'reflect-metadata',
      'ws',
    ],
    node: true,
  },
  server: {
    modules: [
      'core',
      'ports',
      'async',
      'formats',
      'io',
      'adapters',
      'drivers',
      'api',
      'cli',
      'node',
      'migrations',
    ],
    packages: ['zod/mini', 'commander', 'prom-client', 'ws'],
    node: true,
  },
  migrations: {
    modules: ['core', 'ports', 'io', 'adapters', 'drivers', 'server'],
    packages: [],
    node: true,
  },
  // The demo is a user of the program: it starts it, and calls it as the command line does.
  demo: {
    modules: [
      ...MODEL,
      'core/capacity',
      'api',
      'cli',
      'io',
      'adapters/native',
      'adapters/docker',
      'adapters/oci',
      'adapters/shared',
      'adapters/system-clock',
    ],
    packages: ['zod/mini'],
    node: true,
  },
  'launcher.ts': {
    modules: ['core/base', 'io', 'adapters/file-store', 'adapters/versions'],
    packages: [],
    node: true,
  },
  'main.ts': { modules: ['cli', 'io', 'server', 'start.ts'], packages: [], node: false },
  'start.ts': { modules: ['adapters', 'cli', 'server', 'node'], packages: [], node: false },
};

/** The other features that a feature builds on. */
const FEATURE_DEPENDENCIES: Readonly<Record<string, readonly string[]>> = {
  // `volume cp` packs and unpacks local files as `cp` does.
  backups: ['debug'],
  compose: ['images'],
  images: ['artifacts', 'tasks'],
  install: ['artifacts', 'upgrades'],
  // Operations on topologies wait in the queues that `kind: Queue` declares.
  'micro-clouds': ['tasks'],
  plans: ['artifacts', 'compose', 'images'],
  // The review after a restore compares what the sites export.
  recovery: ['artifacts', 'backups', 'telemetry'],
  tasks: ['artifacts'],
  // The standby of a pair reboots and upgrades first.
  reboots: ['pairs'],
  upgrades: ['artifacts', 'pairs', 'recovery'],
};

/** Packages that the core of one feature may use. They must be as pure as the core itself. */
const FEATURE_PACKAGES: Readonly<Record<string, readonly string[]>> = { compose: ['yaml'] };

/** The feature lists that are not part of the pure core. */
const LAYER_OF_LIST: Readonly<Record<string, string>> = {
  'cli.ts': 'cli',
  'manifest-formats.ts': 'cli',
  'node.ts': 'node',
  'replica.ts': 'node',
  'up.ts': 'node',
};

const FOLDER_FILES_MAX = 32;

const shipped = sourceFiles().filter((file) => file.path.startsWith('src/') && !isForTests(file));
const byPath = new Map(shipped.map((file) => [file.path, file]));

test('every module has a rule, and every rule a module', () => {
  expect([...new Set(shipped.map(({ path }) => moduleOf(path)))].sort()).toEqual(
    Object.keys(rules).sort(),
  );
});

test.each(Object.entries(rules))('%s imports only what it may', (module, rule) => {
  const files = shipped.filter(({ path }) => moduleOf(path) === module);
  expect(files.flatMap((file) => forbiddenImports(file, module, rule))).toEqual([]);
});

test('only the feature lists import features', () => {
  const found = shipped
    .filter(({ path }) => !/^src\/(sim\/|demo\/|features\/[^/]+$)/.test(path))
    .flatMap(({ imports, path }) => {
      const own = featureOf(path) ?? '';
      const allowed = [own, ...(FEATURE_DEPENDENCIES[own] ?? [])];
      return imports
        .flatMap(({ target }) => featureOf(target) ?? [])
        .filter((feature) => !allowed.includes(feature))
        .map((feature) => `${feature} ${path}`);
    });
  expect(found).toEqual([]);
});

test('only the start and the restore import the migrations, and only when they need them', () => {
  const found = shipped
    .filter(({ path }) => moduleOf(path) !== 'migrations')
    .flatMap(({ imports, path }) =>
      imports
        .filter(({ target }) => target.startsWith('src/migrations/'))
        .map(({ isLazy }) => ({ path, isLazy })),
    );
  expect(found.sort((a, b) => (a.path < b.path ? -1 : 1))).toEqual([
    { path: 'src/server/replica/restore-state.ts', isLazy: true },
    { path: 'src/server/up/up.ts', isLazy: true },
  ]);
});

test('the simulation reaches no real adapter, even indirectly', () => {
  const simulation = shipped.filter(({ path }) => path.startsWith('src/sim/'));
  const real = /^src\/(io|adapters(?!\/memory))\//;
  const reached = [...loadedBy(simulation, () => true)].map(({ path }) => path);
  expect(reached.filter((path) => real.test(path))).toEqual([]);
});

test('no file imports itself at run time, directly or through other files', () => {
  const inCycles = shipped.filter((file) => loadedBy([file], ({ isLazy }) => !isLazy).has(file));
  expect(inCycles.map(({ path }) => path)).toEqual([]);
});

test('no folder has more source files than a reader can take in', () => {
  const counts = new Map<string, number>();
  for (const { path } of shipped) counts.set(dirname(path), (counts.get(dirname(path)) ?? 0) + 1);
  expect([...counts].filter(([, count]) => count > FOLDER_FILES_MAX)).toEqual([]);
});

test('the command line takes only schemas and types of the API', () => {
  const files = shipped.filter(({ path }) => moduleOf(path) === 'cli');
  const taken = files
    .flatMap(({ imports }) => imports.map(({ target }) => target))
    .filter((target) => target.startsWith('src/') && moduleOf(target) === 'api');
  expect(taken.filter((target) => !target.endsWith('/schemas.ts'))).toEqual([]);
});

test('zod is used in its small form everywhere', () => {
  const users = sourceFiles().filter(({ imports }) =>
    imports.some(({ target }) => target === 'zod'),
  );
  expect(users.map(({ path }) => path)).toEqual([]);
});

function forbiddenImports(
  { path, imports }: SourceFile,
  module: string,
  rule: Rule,
): readonly string[] {
  const packages = [...rule.packages, ...(FEATURE_PACKAGES[featureOf(path) ?? ''] ?? [])];
  return imports
    .filter(({ ours, target }) => {
      if (!ours) return target.startsWith('node:') ? !rule.node : !packages.includes(target);
      const imported = moduleOf(target);
      // Every layer may use the pure feature lists. Another test limits direct imports.
      if (imported === 'core/feature' && target.startsWith('src/features/')) return false;
      return (
        imported !== module &&
        !rule.modules.some((allowed) => imported === allowed || imported.startsWith(`${allowed}/`))
      );
    })
    .map(({ target }) => `${path} imports ${target}`);
}

/** The files that `files` load at run time, directly or not, through the imports that count. */
function loadedBy(
  files: readonly SourceFile[],
  counts: (imported: Import) => boolean,
): ReadonlySet<SourceFile> {
  const importsOf = ({ imports }: SourceFile) =>
    imports.flatMap((one) => (one.isLoaded && counts(one) && byPath.get(one.target)) || []);
  const loaded = new Set(files.flatMap(importsOf));
  for (const file of loaded) for (const next of importsOf(file)) loaded.add(next);
  return loaded;
}

function featureOf(path: string): string | undefined {
  return /^src\/features\/([^/]+)\//.exec(path)?.[1];
}

/**
 * `src/core/model/token.ts` is in the module `core/model`, and `src/api/errors.ts` in `api`. Files
 * of features and services follow the rule of their layer: `core/feature`, `node`, `api` or `cli`.
 */
function moduleOf(path: string): string {
  const [, first = '', second = '', third] = path.split('/');
  if (first === 'core' || first === 'adapters') return `${first}/${second}`;
  if (!['changes', 'data', 'features', 'releases', 'services'].includes(first)) return first;
  const layer =
    (['changes', 'data', 'releases'].includes(first) ? second : third) ??
    LAYER_OF_LIST[second] ??
    'core';
  return layer === 'core' ? 'core/feature' : layer;
}
