/** Configs that nodes get as files: which nodes get them, and what the orchestrators record. */
import { describe, expect, test } from 'vitest';
import { must } from '../../base/assert.ts';
import { configKind } from '../../kinds/config/kind.ts';
import type { ConfigView } from '../../kinds/config/schema.ts';
import type {
  ContentsOrders,
  ContentsReport,
  NodeContents,
} from '../../model/messages/node-contents.ts';
import { TestOrchestrator } from '../testing/site.ts';

const READY = { ready: 1, lacking: 0, examples: [] };

class ConfigSite extends TestOrchestrator {
  apply(data: Record<string, string>, select = 'site=north') {
    const spec = { data, nodes: { select } };
    return this.request({ type: 'applyResource', kind: 'Config', name: 'motd', labels: {}, spec });
  }

  /** What children were told since the last call. */
  orders(): ContentsOrders[] {
    return this.saidToChildren.splice(0).flatMap(({ contents }) => contents ?? []);
  }

  /** A child has done what it was told. */
  has(child: string, { digest, id }: NodeContents, progress = READY): void {
    this.report(child, [], [], { contents: [{ id, digest, ...progress }] });
  }

  /** It is a cluster, and its parent sends this. */
  fromHome(contents: Partial<ContentsOrders>): void {
    const version = { epoch: 'p', from: 1, to: 1, more: false, set: [], unset: [] };
    const message = { type: 'desired', session: 'up', heartbeatMs: 1_000, ...version } as const;
    const orders = { set: [], unset: [], ...contents };
    this.step({ type: 'uplinkMessageReceived', message: { ...message, contents: orders } });
  }

  reported(): readonly ContentsReport[] | undefined {
    return this.saidToParent.flatMap(({ contents }) => (contents ? [contents] : [])).at(-1);
  }

  progress(): ConfigView['progress'] {
    return must(configKind.view('motd', this.core.viewContext(this.nowMs)), 'motd').progress;
  }
}

describe('a config for nodes', () => {
  test('reaches those that match, and leaves them when they do not match any more', () => {
    const site = new ConfigSite();
    site.node('n1', { site: 'north' });
    site.node('n2', { site: 'south' });
    site.freeNode('pi', { site: 'north' });
    site.orders();
    site.apply({ text: `from \${cluster.name} to \${node.name}` });
    const [first, second, ...others] = site.orders();
    expect(first).toMatchObject({
      set: [{ id: 'Config/motd', data: { text: `from site to \${node.name}` } }],
    });
    expect([second, others]).toEqual([first, []]);
    site.request({ type: 'labelNode', node: 'n1', labels: { site: 'south' } });
    expect(site.orders()).toEqual([{ set: [], unset: ['Config/motd'] }]);
    site.request({ type: 'deleteResource', kind: 'Config', name: 'motd' });
    expect(site.orders()).toEqual([{ set: [], unset: ['Config/motd'] }]);
  });

  test('leaves a node that is removed', () => {
    const site = new ConfigSite();
    site.node('n1', { site: 'north' });
    site.apply({ text: 'a' });
    site.orders();
    site.request({ type: 'removeChild', child: 'n1' });
    expect(site.orders()).toEqual([{ set: [], unset: ['Config/motd'] }]);
  });

  test('is not sent again to a node that has it', () => {
    const site = new ConfigSite();
    site.node('n1', { site: 'north' });
    site.apply({ text: 'a' });
    const [sent] = site.orders().flatMap(({ set }) => set);
    site.contents = [{ ...READY, id: 'Config/motd', digest: must(sent, 'a config').digest }];
    site.hello('n1', [], { site: 'north' });
    expect(site.orders()).toEqual([]);
    site.apply({ text: 'a' });
    expect(site.orders()).toEqual([]);
    site.apply({ text: 'b' });
    expect(site.orders()).toMatchObject([{ set: [{ data: { text: 'b' } }] }]);
  });

  test('names the nodes that do not have its present version', () => {
    const site = new ConfigSite();
    site.node('n1', { site: 'north' });
    site.node('n2', { site: 'north' });
    site.cluster('garching', ['n3', 'n4']);
    site.orders();
    site.apply({ text: 'a' }, 'os!=windows');
    const [sent] = site.orders().flatMap(({ set }) => set);
    const contents = must(sent, 'a config');
    site.has('n1', contents);
    const problem = { node: 'n4', reason: 'its disk is full' };
    site.has('garching', contents, { ready: 1, lacking: 1, examples: [problem] } as never);
    expect(site.progress()).toEqual({
      ready: 2,
      lacking: 2,
      examples: [
        { node: 'n2', reason: '' },
        { node: 'garching/n4', reason: 'its disk is full' },
      ],
    });
  });
});

describe('a config of the parent', () => {
  const config = (text: string): NodeContents => ({
    id: 'Config/motd',
    select: 'site=north',
    digest: text,
    data: { text },
  });

  test('reaches the nodes of a cluster, which reports how many have it', () => {
    const site = new ConfigSite();
    site.node('n1', { site: 'north' });
    site.fromParent();
    site.orders();
    site.fromHome({ set: [config('a')] });
    expect(site.orders()).toMatchObject([{ set: [config('a')] }]);
    site.pass(1_000, 'n1');
    const lacking = { ready: 0, lacking: 1, examples: [{ node: 'n1', reason: '' }] };
    expect(site.reported()).toEqual([{ id: 'Config/motd', digest: 'a', ...lacking }]);
    site.has('n1', config('a'));
    site.pass(1_000, 'n1');
    expect(site.reported()).toEqual([{ id: 'Config/motd', digest: 'a', ...READY }]);
    site.fromHome({ unset: ['Config/motd'] });
    expect(site.orders()).toEqual([{ set: [], unset: ['Config/motd'] }]);
  });

  test('counts more than one of the cluster with the same name', () => {
    const site = new ConfigSite();
    site.node('n1', { site: 'north' });
    site.apply({ text: 'own' });
    site.fromParent();
    site.orders();
    site.fromHome({ set: [config('a')] });
    expect(site.orders()).toMatchObject([{ set: [config('a')] }]);
    site.fromHome({ unset: ['Config/motd'] });
    expect(site.orders()).toMatchObject([{ set: [{ data: { text: 'own' } }] }]);
  });

  test('stays on a node that moves into a formed cluster', () => {
    const members = [
      { node: 'n1', name: 'n1', labels: {}, publicKeyFingerprint: '', isVoter: true },
    ];
    const names = { number: 1, firstNumber: 1, cluster: 'milan', founder: 'n1' };
    const site = new ConfigSite({ formation: { ...names, leadership: 'standing', members } });
    site.contents = ['Config/motd', 'Config/old'].map((id) => ({ ...READY, id, digest: 'a' }));
    site.node('n1', { site: 'north' });
    site.step({ type: 'uplinkOpened', session: 'up' });
    site.fromHome({ set: [config('a')] });
    expect(site.orders()).toEqual([]);
    site.fromParent();
    expect(site.orders()).toEqual([{ set: [], unset: ['Config/old'] }]);
  });
});
