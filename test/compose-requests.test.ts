/**
 * For the projects in test/compose/cases, Tendril asks the engine for the containers that Docker
 * Compose created. test/long/containers/compose-behaviour.test.ts also runs them, and compares
 * their output.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { containerConfig } from '../src/adapters/docker/container-config.ts';
import { DiskTree } from '../src/cli/manifest/disk-tree.ts';
import { assert } from '../src/core/base/assert.ts';
import { serviceSpecSchema } from '../src/core/model/spec/service.ts';
import { withNodeValues } from '../src/core/model/spec/templates.ts';
import { findDefaultFiles } from '../src/features/compose/core/compose-files.ts';
import { convertCompose } from '../src/features/compose/core/convert.ts';
import { type ComposeCase, loadCases } from './compose/cases.ts';
import { engineFieldsOf } from './compose/container-view.ts';
import { expectedResultOf } from './compose/tendril-tool.ts';

const ENGINE = {
  isPodman: false,
  osType: 'linux',
  architecture: 'x86_64',
  cores: 2,
  memoryLimit: true,
  cpuLimit: true,
  imageDirectory: null,
};

function convert({ env, files, folder, name, profiles, siteValues = {} }: ComposeCase) {
  const paths = files.length > 0 ? files : findDefaultFiles(readdirSync(folder));
  return convertCompose({
    tree: new DiskTree(folder),
    files: paths.map((path) => ({ path, text: readFileSync(join(folder, path), 'utf8') })),
    variables: { site: siteValues, shell: { HOST_FOLDER: '/srv', ...env } },
    profiles: profiles.length > 0 ? profiles : undefined,
    folderName: name,
  });
}

/** What the engine would report for the container of this spec, if its image adds only a `CMD`. */
function predictView(converted: unknown, { inspect }: ComposeCase) {
  const spec = serviceSpecSchema.parse(converted);
  assert(spec.runtime === 'container', 'a container');
  const hostPorts = Object.fromEntries(spec.ports.map((one) => [one.name, one.hostPort ?? 30_000]));
  const { env } = withNodeValues(spec, { name: 'box', labels: {} }).spec;
  const assignment = { id: 'a-1', service: 'a', spec };
  const request = { assignment, hostPorts, address: '192.0.2.1' };
  const { body } = containerConfig('box', request, { ...spec, env }, ENGINE);
  const { Cmd, Entrypoint, HostConfig, ...Config } = JSON.parse(JSON.stringify(body));
  const [Path, ...Args] = [...(Entrypoint ?? []), ...(Cmd ?? (Entrypoint ? [] : ['probe']))];
  const NetworkMode = spec.networkOf ? 'container' : spec.noNetwork ? 'none' : '';
  const container = {
    Id: '',
    Path,
    Args,
    Config: { Hostname: '', ...Config },
    // The engine adds this option for a container that shares the node's processes.
    HostConfig: { NetworkMode, ...(spec.pid && { SecurityOpt: ['label=disable'] }), ...HostConfig },
  };
  return engineFieldsOf(container, inspect);
}

const cases = loadCases();

test.each(cases.filter(({ error }) => error))('$name is rejected', (project) => {
  const message = expect.stringMatching(new RegExp(project.error ?? '', 'i'));
  expect(convert(project)).toMatchObject({ ok: false, error: [{ message }] });
});

test.each(cases.filter(({ error }) => !error))('$name has the recorded containers', (project) => {
  const outcome = convert(project);
  assert(outcome.ok, JSON.stringify(outcome));
  const services = outcome.value.manifests.filter(({ resource }) => resource.kind === 'Service');
  const specs = new Map(
    services.map(({ resource: { metadata, spec } }) => [
      metadata.name.slice(project.name.length + 1),
      spec,
    ]),
  );
  const recorded = Object.entries(expectedResultOf(project).started ?? {}).filter(
    ([name]) => !/ \d+$/.test(name),
  );
  expect([...specs.keys()].sort()).toEqual(recorded.map(([name]) => name).sort());
  for (const [name, { engine }] of recorded)
    if (!['built', 'probe-defaults:1'].includes(String(engine.Image)))
      expect(predictView(specs.get(name), project), name).toEqual(engine);
});
