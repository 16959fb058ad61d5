/** A root with sites, for tests of what each site is sent. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are templates of services

import { expect } from 'vitest';
import { must } from '../../../../core/base/assert.ts';
import { kindNamed } from '../../../../core/kinds/registry.ts';
import { resolveNames } from '../../../../core/kinds/resolve-names.ts';
import { contentsOf, type SecretCipher } from '../../../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../../../core/model/spec/service.ts';
import { readSpec, writeSpec } from '../../../../core/model/spec/stored-spec.ts';
import { withNodeValues } from '../../../../core/model/spec/templates.ts';
import { reportOf, TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { serviceView } from '../../../reconcile/core/service-views.ts';
import type { SiteView } from '../../../sites/core/schema.ts';
import { siteView } from '../../../sites/core/site-views.ts';

/** Leaves the values readable, so that a test can search messages for them. */
export const cipher: SecretCipher = {
  seal: (text) => text,
  open: (text) => text,
  digest: (text) => `#${[...text].reduce((sum, one) => (sum * 31 + one.charCodeAt(0)) % 1e9, 7)}`,
};

/** A root whose children run whatever they are sent, except the value `crash`. */
export class Fleet {
  readonly root = new TestOrchestrator();
  readonly children: string[] = [];
  /** Children whose instances fail whatever they are sent. */
  readonly broken = new Set<string>();
  /** The version that each child reports as rolled back. */
  readonly rolledBack = new Map<string, number>();
  offline: readonly string[] = [];
  warning: string | null = null;
  readonly #programs = new Map<string, string>();

  constructor(...children: string[]) {
    this.root.runtimes = ['process', 'container'];
    for (const child of children) this.join(child);
  }

  join(child: string): void {
    this.root.cluster(child, ['box']);
    this.children.push(child);
  }

  apply(kindName: string, name: string, spec: object, labels = {}) {
    const kind = must(kindNamed(kindName), kindName);
    const manifest = { apiVersion: 'tendril/v1', kind: kindName, metadata: { name, labels }, spec };
    const resolved = resolveNames(kind.schema.parse(manifest), 'default');
    const resource = resolved.ok ? resolved.value : expect.fail(JSON.stringify(resolved.error));
    const declared = { ...resource.metadata, spec: resource.spec };
    const sealed = kind.seal?.(declared, cipher) ?? declared;
    this.warning = kind.warning?.(sealed, this.root.core.viewContext(this.root.nowMs)) ?? null;
    const result = must(this.root.request(kind.applyRequest(sealed)), 'a response');
    return result.ok ? result.value.effect : result.error.what;
  }

  delete(kind: string, name: string) {
    const result = must(this.root.request({ type: 'deleteResource', kind, name }), 'a response');
    return result.ok ? result.value.effect : result.error.what;
  }

  pos(fields: object, name = 'pos') {
    const spec = { runtime: 'process', command: ['pos'], replicas: 'per-site', ...fields };
    return this.apply('Service', name, spec);
  }

  key(site: string, KEY: string) {
    const name = `payment-${site.replace('/', '-')}`;
    return this.apply('Secret', name, { provides: 'payment', site, data: { KEY } });
  }

  reconnect(): void {
    for (const child of this.offline) this.root.reconnect(child);
    this.offline = [];
  }

  run(ms = 25_000): void {
    const { root } = this;
    for (let passed = 0; passed < ms; passed += 500) {
      for (const child of this.children.filter((one) => !this.offline.includes(one))) {
        const version = this.rolledBack.get(child);
        const rolledBack = version === undefined ? undefined : { version, reason: 'it crashed' };
        const reports = [...(root.told.get(child)?.values() ?? [])].map(({ id, spec }) => {
          const program = JSON.stringify(spec);
          const isNew = this.#programs.get(id) !== program;
          this.#programs.set(id, program);
          if (this.broken.has(child) || program.includes('crash'))
            return { ...reportOf(id, 'FAILED', 'exited with code 1'), restarts: 9, exitCode: 1 };
          return { ...reportOf(id, isNew ? 'STARTING' : 'RUNNING'), rolledBack };
        });
        root.report(child, reports);
      }
      root.pass(500);
    }
  }

  /** The versions of the children's desired states, which increase with each change. */
  get sent(): Record<string, number> {
    return Object.fromEntries(this.root.versions);
  }

  get service() {
    const context = this.root.core.viewContext(this.root.nowMs);
    return serviceView(must(context.state.services.get('pos'), 'pos'), context);
  }

  site(path: string): SiteView {
    return must(siteView(path, this.root.core.viewContext(this.root.nowMs)), path);
  }

  /** The variable as each child's program would see it. */
  env(name: string): Record<string, string | undefined> {
    return Object.fromEntries(this.children.map((one) => [one, envOn(this.root, one)?.[name]]));
  }
}

export function specOn(parent: TestOrchestrator, child: string): ServiceSpec | undefined {
  const assignment = [...(parent.told.get(child)?.values() ?? [])].at(-1);
  return assignment && readSpec(writeSpec(assignment.spec));
}

function envOn(parent: TestOrchestrator, child: string): Record<string, string> | undefined {
  const spec = specOn(parent, child);
  if (!spec) return undefined;
  const { texts = [], used = [] } = spec.sealed ?? {};
  const secrets = texts.flatMap((text) => JSON.parse(text));
  const { env } = withNodeValues(spec, { name: 'box', labels: {} }).spec;
  return { ...contentsOf(used, secrets).env, ...env };
}

export const VAT = { env: { VAT: '${site.values.VAT}' } };
export const PAYMENT = { secrets: [{ name: 'payment' }] };

export function shops(fields: object = { ...VAT, ...PAYMENT }): Fleet {
  const fleet = new Fleet('graz', 'ulm');
  fleet.apply('ValueSet', 'defaults', { values: { VAT: '19' } });
  fleet.apply('Secret', 'payment', { data: { KEY: 'key-default' } });
  fleet.key('ulm', 'key-ulm');
  fleet.apply('Site', 'ulm', {}, { country: 'de' });
  fleet.apply('Site', 'graz', {}, { country: 'at' });
  fleet.pos(fields);
  fleet.run();
  return fleet;
}
