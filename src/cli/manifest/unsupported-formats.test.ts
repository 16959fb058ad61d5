import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { findAnchors } from '../../../scripts/markdown.ts';
import { refused } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import { formatDetail } from '../texts/error-details.ts';
import type { LocalFiles } from './manifest-source.ts';
import { parseManifests } from './parse-manifests.ts';

const PAGE = 'docs/reference/other-formats.md';
const anchors = findAnchors(readFileSync(new URL(`../../../${PAGE}`, import.meta.url), 'utf8'));

const files: LocalFiles = {
  typeOf: async () => null,
  readText: async () => refused('does not exist'),
};

async function errorsOf(text: string): Promise<string[]> {
  try {
    await parseManifests([{ name: 'file', text, files, variables: {} }], () => undefined);
    return [];
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    return error.details.map(formatDetail);
  }
}

const CONFIG = 'apiVersion: tendril/v1\nkind: Config\nmetadata: { name: web }\n';

test.each([
  [
    'a Kubernetes manifest',
    'kubernetes',
    2,
    '# web\napiVersion: apps/v1\nkind: Deployment\n---\napiVersion: v1\nkind: Service\n',
  ],
  ['a Kubernetes manifest', 'kubernetes', 1, 'apiVersion: v1\nkind: Secret\ndata: { a: YQ== }\n'],
  ['a Kubernetes manifest', 'kubernetes', 1, '{"apiVersion": "v1", "kind": "List", "items": []}'],
  [
    'a Kubernetes manifest',
    'kubernetes',
    6,
    `${CONFIG}spec: { data: {} }\n---\napiVersion: networking.k8s.io/v1\nkind: Ingress\n`,
  ],
  ['a Nomad job', 'nomad', 2, 'variable "tag" {}\njob "web" {\n  group "web" {\n  }\n}\n'],
  ['a Nomad job', 'nomad', 1, 'job web {\n  meta { note = "a: b" }\n}\n'],
  ['a Nomad job', 'nomad', 1, '{"Job": {"ID": "web", "TaskGroups": []}}'],
  ['an Oakestra SLA', 'oakestra', 1, '{"sla_version": "v2.0", "applications": []}'],
  [
    'an Oakestra SLA',
    'oakestra',
    1,
    '{"api_version": "v0.3.0", "applications": [{"microservices": []}]}',
  ],
  ['a Podman Quadlet unit', 'quadlet', 3, '[Unit]\r\n\r\n[Container]\r\nImage=nginx:1\r\n'],
  ['a Podman Quadlet unit', 'quadlet', 1, '[Volume]\n'],
  [
    'a Margo description',
    'margo',
    1,
    'apiVersion: margo.org/v1-alpha1\nkind: ApplicationDescription\n',
  ],
  [
    'a Margo description',
    'margo',
    1,
    'apiVersion: application.margo.org/v1alpha1\nkind: ApplicationDeployment\n',
  ],
])('%s causes one error that links to its section (%#)', async (name, anchor, line, text) => {
  const errors = await errorsOf(text);
  expect(errors).toHaveLength(1);
  expect(errors[0]).toContain(`file:${line}:1: this is ${name}, which Tendril cannot apply; `);
  expect(errors[0]).toContain(`${PAGE}#${anchor}`);
  expect(anchors).toContain(anchor);
});

test('a config may contain files of other systems', async () => {
  const data = '    job: |\n      job "web" {\n      }\n    unit: |\n      [Container]\n';
  expect(await errorsOf(`${CONFIG}spec:\n  data:\n${data}`)).toEqual([]);
});

test.each([
  'apiVersion: v1\nkind: Service\nspec: { runtime: process }\n',
  'apiVersion: v1\nkind: Secret\nspec: { data: { key: a } }\n',
  'apiVersion: v1\nkind: Site\n',
  'apiVersion: tendril.dev/v1\nkind: Service\n',
])('a mistyped apiVersion is not mistaken for Kubernetes (%#)', async (text) => {
  expect(await errorsOf(text)).toEqual([expect.stringContaining('expected tendril/v1')]);
});
