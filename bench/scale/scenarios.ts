/** What happens to the tree, in this order. Each scenario throws unless its outcome is right. */
import { assert, must } from '../../src/core/base/assert.ts';
import { serviceSpecSchema } from '../../src/core/model/spec/service.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { currentVersion } from '../../src/services/rollouts/core/versions.ts';
import type { VirtualTree } from './virtual-tree.ts';

const SERVICE = 'shop';
/** Clusters report their readings once in this time. */
const IDLE_MS = 3_000;
/** The last changes of a scenario are reported, and stored as the status of sites, in this time. */
const SETTLE_MS = 7_000;

export const SCENARIOS = {
  join: joinAll,
  'service on every node': deploy,
  update,
  idle,
  'region lost and back': loseRegion,
  'root replaced': replaceRoot,
} as const satisfies Record<string, (tree: VirtualTree) => void>;
export type ScenarioName = keyof typeof SCENARIOS;

/** Lets the last reports of a scenario arrive, so that they do not count for the next one. */
export function settle(tree: VirtualTree): void {
  tree.pass(SETTLE_MS);
}

function joinAll(tree: VirtualTree): void {
  tree.join();
  tree.passUntil('the root knows all nodes', () => knownNodes(tree) === tree.nodes.length);
}

function deploy(tree: VirtualTree): void {
  applyVersion(tree, '1');
  tree.passUntil('the service is ready everywhere', () => isReadyEverywhere(tree));
  assertNodes(tree, '1', 1);
}

function update(tree: VirtualTree): void {
  applyVersion(tree, '2');
  tree.passUntil('the update is complete', () => {
    const service = serviceOf(tree);
    return service.generation === 2 && currentVersion(service)?.outcome !== 'open';
  });
  assert(isReadyEverywhere(tree), 'the new version is ready everywhere');
  assertNodes(tree, '2', 2);
}

function idle(tree: VirtualTree): void {
  const before = lastEntries(tree);
  tree.pass(IDLE_MS);
  assert(lastEntries(tree) === before, 'an idle tree writes nothing to its logs');
  assertNodes(tree, '2', 2);
}

/** The link of a region fails without notice. Its nodes keep their instances. */
function loseRegion(tree: VirtualTree): void {
  const { members, root } = tree;
  const region = must(members.region[0], 'a region');
  root.cutOff(region);
  const isLost = () => root.core.state.instancesOn(region.name).some(({ lost }) => lost);
  tree.passUntil('the region is lost', isLost);
  assert(readyRegions(tree) === members.region.length - 1, 'the other regions are ready');
  assert(knownNodes(tree) < tree.nodes.length, 'its nodes do not count');
  root.connect(region);
  tree.passUntil('the region is back', () => isReadyEverywhere(tree));
  assertNodes(tree, '2', 2);
}

function replaceRoot(tree: VirtualTree): void {
  tree.root.replace();
  assert(knownNodes(tree) === 0, 'the new root knows no node');
  tree.passUntil('the new root has the whole picture', () => isReadyEverywhere(tree));
  assertNodes(tree, '2', 2);
}

function applyVersion({ root }: VirtualTree, version: string): void {
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['shop'],
    env: { VERSION: version },
    replicas: 'per-node',
    ports: [{ name: 'http' }],
    resources: { cpu: 0.1, memory: '64Mi' },
    update: { maxParallel: 50, provenAfter: '1s' },
    disconnect: { lostAfter: '5s' },
  });
  root.request({ type: 'applyService', name: SERVICE, labels: {}, spec });
}

/** `starts`: how many instances each node has started so far. */
function assertNodes({ members, nodes }: VirtualTree, version: string, starts: number): void {
  for (const node of nodes) {
    const versions = [...node.assignments.values()].map(({ spec }) => spec.env.VERSION);
    assert(node.isSettled && versions.includes(version), `${node.name} runs version ${version}`);
    assert(node.starts === starts, `${node.name} has started ${node.starts} instances`);
  }
  for (const { disconnects, name } of [...members.region, ...members.cluster])
    assert(disconnects === 0, `${name} has taken no child for silent`);
}

function serviceOf({ root }: VirtualTree) {
  return must(root.core.state.services.get(SERVICE), 'the service');
}

function readyRegions(tree: VirtualTree): number {
  const { core, nowMs } = tree.root;
  if (!core.state.services.has(SERVICE)) return 0;
  return serviceView(serviceOf(tree), core.viewContext(nowMs)).running;
}

function isReadyEverywhere(tree: VirtualTree): boolean {
  const isReady = readyRegions(tree) === tree.members.region.length;
  return isReady && knownNodes(tree) === tree.nodes.length;
}

/** By the summaries of the regions that are connected with the root. */
function knownNodes({ root: { core, nowMs } }: VirtualTree): number {
  let nodes = 0;
  for (const { session, summary } of core.viewContext(nowMs).observations.children.values())
    if (session !== null) nodes += summary?.nodes ?? 0;
  return nodes;
}

function lastEntries({ members }: VirtualTree): number {
  const all = Object.values(members).flat();
  return all.reduce((sum, { core }) => sum + core.logPosition.index, 0);
}
