/** A tree of orchestrator cores, for tests of what sites report to the root. */
import { must } from '../../../../core/base/assert.ts';
import { upMessageSchema } from '../../../../core/model/messages/messages.ts';
import { TestOrchestrator } from '../../../../core/orchestrator/testing/site.ts';
import { siteKind } from '../kind.ts';
import { siteSchema, siteViewSchema } from '../schema.ts';
import { siteView, siteViews } from '../site-views.ts';

interface TestLink {
  readonly parent: TestOrchestrator;
  readonly child: TestOrchestrator;
  session: string | null;
}

/** Real orchestrator cores whose messages pass through the schema of the uplink. */
export class TestTree {
  readonly root: TestOrchestrator;
  readonly #links = new Map<string, TestLink>();
  /** The nodes that send heartbeats, and whether each runs what it is assigned. */
  readonly nodes = new Map<TestOrchestrator, 'works' | 'stalls'>();
  #sessions = 0;
  siteReports = 0;

  constructor(root = new TestOrchestrator({ name: 'root' })) {
    this.root = root;
  }

  /** Adds a cluster with the node `box`, or a region without one. */
  add(path: string, kind: 'site' | 'region' = 'site', ownNode?: string): TestOrchestrator {
    const names = path.split('/');
    const name = must(names.pop(), 'a name');
    const parent = this.#links.get(names.join('/'))?.child ?? this.root;
    const child = new TestOrchestrator({ name, ownNode, software: '1.2.3' });
    child.nowMs = this.root.nowMs + 3_600_000;
    parent.cluster(name, []);
    if (kind === 'site') {
      child.node('box', { tier: 'gold' });
      this.nodes.set(child, 'works');
    }
    this.#links.set(path, { parent, child, session: null });
    this.connect(path);
    return child;
  }

  connect(path: string): void {
    const link = must(this.#links.get(path), path);
    link.session = `s${++this.#sessions}`;
    link.child.saidToParent.length = 0;
    link.child.step({ type: 'uplinkOpened', session: link.session });
  }

  cut(path: string): void {
    const link = must(this.#links.get(path), path);
    link.session = null;
    link.child.step({ type: 'uplinkClosed' });
    link.parent.step({ type: 'childLinkClosed', child: link.child.core.state.name });
  }

  /** Replaces an orchestrator's memory with what its log contains. */
  restart(orchestrator: TestOrchestrator): void {
    const snapshot = JSON.stringify(orchestrator.core.state);
    orchestrator.step({ type: 'snapshotRestored', snapshot, index: orchestrator.entries.length });
    for (const link of this.#links.values()) {
      if (link.parent !== orchestrator) continue;
      link.session = null;
      link.child.step({ type: 'uplinkClosed' });
    }
  }

  pass(ms: number): void {
    for (let passedMs = 0; passedMs < ms; passedMs += 500) {
      for (const link of this.#links.values()) {
        const node = this.nodes.get(link.child);
        if (node === 'works') link.child.converge('box');
        link.child.pass(500, ...(node ? ['box'] : []));
        this.#deliver(link);
      }
      this.root.pass(500);
    }
  }

  #deliver({ child, parent, session }: TestLink): void {
    for (const sent of child.saidToParent.splice(0)) {
      if (sent.session !== session) continue;
      if (sent.sites) this.siteReports += 1;
      const message = upMessageSchema.parse(JSON.parse(JSON.stringify(sent)));
      parent.step({ type: 'childMessageReceived', child: child.core.state.name, message });
    }
    const others = [];
    for (const message of parent.saidToChildren.splice(0))
      if (message.session === session) child.step({ type: 'uplinkMessageReceived', message });
      else others.push(message);
    parent.saidToChildren.push(...others);
  }

  get names(): string[] {
    return siteViews(this.root.core.viewContext(this.root.nowMs)).map(({ name }) => name);
  }

  site(path: string) {
    const view = siteView(path, this.root.core.viewContext(this.root.nowMs));
    return siteViewSchema.parse(view);
  }

  declare(name: string, spec: object = {}, labels = {}) {
    const site = siteSchema.parse(manifest(name, spec, labels));
    return this.root.request(siteKind.applyRequest({ ...site.metadata, spec: site.spec }));
  }

  get stores(): number {
    return this.root.entries.filter((entry) => entry.includes('storeSites')).length;
  }
}

export function manifest(name: string, spec: object, labels = {}) {
  return { apiVersion: 'tendril/v1', kind: 'Site', metadata: { name, labels }, spec };
}
