/** Dependencies point one way: ARCHITECTURE.md, "Who may import whom". */
import { expect, test } from 'vitest';
import { isForTests, type SourceFile, sourceFiles } from './source-files.ts';

interface Rule {
  /** Modules whose files it may import; its own always. */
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

/**
 * An adapter speaks to the core's types and its ports, and to the world through the packages of its
 * one technology.
 */
const adapter = (...packages: readonly string[]): Rule => ({
  modules: ['core', 'ports', 'async', 'formats'],
  packages: ['zod/mini', ...packages],
  node: true,
});

const rules: Readonly<Record<string, Rule>> = {
  'core/base': core(),
  'core/model': core('base'),
  'core/log': core('base'),
  'core/protocol': core('base'),
  'core/raft': core('base', 'model', 'log'),
  'core/swim': core('base'),
  'core/uplink': core('base', 'model'),
  'core/capacity': core('base', 'model'),
  'core/placement': core('base', 'model', 'capacity'),
  'core/users': core('base', 'model', 'capacity'),
  'core/formation': core('base', 'model', 'capacity'),
  'core/tasks': core('access', 'artifacts', 'base', 'model', 'capacity', 'formation'),
  'core/artifacts': core('base', 'model'),
  'core/upgrade': core('base', 'model'),
  'core/access': core('base', 'model'),
  'core/audit': core('access', 'base', 'kinds', 'model', 'orchestrator'),
  'core/quotas': core('base', 'capacity', 'kinds', 'model', 'orchestrator', 'tasks'),
  'core/migration': core('base', 'model'),
  'core/connections': core('base', 'model'),
  'core/kinds': core('access', 'base', 'formation', 'model', 'orchestrator', 'quotas', 'tasks'),
  'core/orchestrator': core(
    'access',
    'artifacts',
    'audit',
    'base',
    'model',
    'capacity',
    'formation',
    'kinds',
    'placement',
    'quotas',
    'swim',
    'tasks',
    'uplink',
    'users',
  ),
  'core/agent': core('access', 'base', 'model', 'capacity', 'uplink'),
  ports: {
    modules: ['core/artifacts', 'core/base', 'core/model', 'core/raft', 'core/swim'],
    packages: [],
    node: false,
  },
  async: { modules: ['core/base', 'ports'], packages: [], node: false },
  formats: { modules: ['core/base', 'core/model'], packages: ['zod/mini', 'ws'], node: true },
  'adapters/blob-store': adapter(),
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
  'adapters/oidc': adapter('jose'),
  'adapters/os-meter': adapter(),
  'adapters/peer': adapter('ws'),
  'adapters/tmpfs': adapter(),
  'adapters/ss': adapter(),
  'adapters/streams': adapter('ws'),
  'adapters/system-clock': adapter(),
  'adapters/tls': adapter('@peculiar/x509', 'reflect-metadata'),
  'adapters/udp': adapter(),
  'adapters/user-positions': adapter('mmdb-lib'),
  'adapters/versions': adapter('koffi'),
  'adapters/webhook': adapter(),
  drivers: { modules: ['core', 'ports', 'async'], packages: ['zod/mini'], node: true },
  sim: {
    modules: ['core', 'ports', 'async', 'drivers', 'adapters/memory'],
    packages: ['zod/mini'],
    node: true,
  },
  api: {
    modules: [
      'core/access',
      'core/base',
      'core/formation',
      'core/kinds',
      'core/model',
      'ports',
      'formats',
    ],
    packages: ['zod/mini', 'fastify', '@fastify/swagger', 'fastify-type-provider-zod'],
    node: true,
  },
  cli: {
    modules: [
      'core/access',
      'core/base',
      'core/formation',
      'core/kinds',
      'core/model',
      'core/upgrade',
      'api',
      'formats',
    ],
    packages: ['zod/mini', 'cli-table3', 'commander', 'diff', 'picocolors', 'ws', 'yaml'],
    node: true,
  },
  server: {
    modules: ['core', 'ports', 'async', 'formats', 'adapters', 'drivers', 'api', 'cli'],
    packages: ['zod/mini', 'commander', 'prom-client', 'ws'],
    node: true,
  },
  // The demo is a user of the program: it starts it, and calls it as the command line does.
  demo: {
    modules: [
      'core/base',
      'core/kinds',
      'core/model',
      'api',
      'cli',
      'adapters/native',
      'adapters/docker',
    ],
    packages: ['zod/mini'],
    node: true,
  },
  'launcher.ts': {
    modules: ['core/base', 'adapters/file-store', 'adapters/versions'],
    packages: [],
    node: true,
  },
  'main.ts': { modules: ['adapters', 'cli', 'server'], packages: [], node: false },
};

const shipped = sourceFiles().filter((file) => file.path.startsWith('src/') && !isForTests(file));

test('every module has a rule, and every rule a module', () => {
  expect([...new Set(shipped.map(({ path }) => moduleOf(path)))].sort()).toEqual(
    Object.keys(rules).sort(),
  );
});

test.each(Object.entries(rules))('%s imports only what it may', (module, rule) => {
  const files = shipped.filter(({ path }) => moduleOf(path) === module);
  expect(files.flatMap((file) => forbiddenImports(file, module, rule))).toEqual([]);
});

test('only main.ts imports the server', () => {
  const importers = shipped.filter(
    ({ path, imports }) => !path.startsWith('src/server/') && imports.some(isInServer),
  );
  expect(importers.map(({ path }) => path)).toEqual(['src/main.ts']);
});

test('the command line takes only schemas and types of the API', () => {
  const files = shipped.filter(({ path }) => path.startsWith('src/cli/'));
  const taken = files
    .flatMap(({ imports }) => imports.map(({ target }) => target))
    .filter((target) => target.startsWith('src/api/'));
  expect([...new Set(taken)]).toEqual(['src/api/schemas.ts']);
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
  return imports
    .filter(({ ours, target }) => {
      if (!ours) return target.startsWith('node:') ? !rule.node : !rule.packages.includes(target);
      const imported = moduleOf(target);
      return (
        imported !== module &&
        !rule.modules.some((allowed) => imported === allowed || imported.startsWith(`${allowed}/`))
      );
    })
    .map(({ target }) => `${path} imports ${target}`);
}

function isInServer({ target }: { readonly target: string }): boolean {
  return target.startsWith('src/server/');
}

/** `src/core/model/token.ts` is in the module `core/model`, `src/api/errors.ts` in `api`. */
function moduleOf(path: string): string {
  const [, first = '', second = ''] = path.split('/');
  return first === 'core' || first === 'adapters' ? `${first}/${second}` : first;
}
