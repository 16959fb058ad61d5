import { expect, it } from 'vitest';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { OrchestratorInput } from '../../../core/orchestrator/contract.ts';
import { decodeCommand } from '../../../core/orchestrator/state/commands.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';

function openSite(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.node('n2', { gpu: 'yes' });
  site.cluster('shop', ['till']);
  site.request(web({ replicas: 1 }, 'other'));
  return site;
}

/** Gives the core one input, and returns its proposals without committing them. */
function propose(site: TestOrchestrator, input: OrchestratorInput, defersWork = false) {
  const effects = site.core.step(site.nowMs, input, undefined, defersWork);
  expect(effects.filter(({ type }) => type === 'sendToChild')).toEqual([]);
  return effects.filter((effect) => effect.type === 'propose');
}

type Proposals = ReturnType<typeof propose>;

const received = (request: ClientRequest, ticket = 100) =>
  ({ type: 'requestReceived', ticket, request }) as const;
const typesOf = (proposals: Proposals) =>
  proposals.map(({ data }) => decodeCommand(data).command.type);

function commit(site: TestOrchestrator, proposals: Proposals): void {
  for (const { data, proposal } of proposals)
    site.step({ type: 'entryCommitted', index: site.entries.length + 1, data, proposal });
}

it.each([
  [{ replicas: 1 }, true],
  [{ replicas: 5 }, true],
  [{ replicas: 2, placement: { policy: 'least-loaded' } }, true],
  [{ replicas: 1, placement: { labels: { gpu: 'yes' } } }, true],
  [{ replicas: 1, placement: { cluster: 'shop' } }, true],
  [{ replicas: 1, dependsOn: [{ service: 'other' }] }, true],
  [{ replicas: 0 }, false],
  [{ replicas: 100 }, false],
  [{ replicas: 1, placement: { labels: { gpu: 'no' } } }, false],
  [{ replicas: 'per-site' }, false],
  [{ replicas: 1, volumes: [{ name: 'data', path: 'data' }] }, false],
  [{ replicas: 1, uses: [{ service: 'other', near: 'node' }] }, false],
])('places %j as after its commit (reconcile/same-first-choice)', (spec, isPlacedAtOnce) => {
  const [early, late] = [openSite(), openSite()];
  const before = JSON.stringify(early.core.state);
  const proposals = propose(early, received(web(spec)));
  expect(typesOf(proposals)).toEqual(isPlacedAtOnce ? ['request', 'decide'] : ['request']);
  expect(JSON.stringify(early.core.state)).toBe(before);
  commit(early, proposals);
  commit(late, propose(late, received(web(spec)), true));
  expect(early.core.state.services.has('web')).toBe(true);
  expect(JSON.stringify(early.core.state)).toBe(JSON.stringify(late.core.state));
});

it('leaves a service to a later round if another one waits to be near it', () => {
  const site = openSite();
  site.request(web({ replicas: 1, uses: [{ service: 'web', near: 'node' }] }, 'user'));
  expect(typesOf(propose(site, received(web())))).toEqual(['request']);
});

it('places nothing for a request that the log refuses (reconcile/follow-sole-request)', () => {
  const site = openSite();
  const change = { type: 'applyChange', parts: [web()], basis: 'outdated', triedAt: 0 } as const;
  const proposals = propose(site, received(change));
  expect(typesOf(proposals)).toEqual(['request', 'decide']);
  // The same name with another spec, whose entry follows the decisions.
  const next = propose(site, received(web({ placement: { labels: { gpu: 'yes' } } }), 101));
  commit(site, [...proposals, ...next]);
  expect(site.answers.slice(-2)).toMatchObject([{ ok: false }, { ok: true }]);
  expect(site.core.state.instancesOf('web').map(({ child }) => child)).toEqual(['n2', 'n2']);
});

it('does not place a service behind another request (reconcile/follow-sole-request)', () => {
  const site = openSite();
  propose(site, received(web({ placement: { labels: { gpu: 'no' } } })));
  expect(typesOf(propose(site, received(web(), 101)))).toEqual(['request']);
});

it('decides again if the log commits the request but drops the placement', () => {
  const site = openSite();
  const [request, round] = propose(site, received(web()));
  commit(site, request ? [request] : []);
  site.step({ type: 'proposalDropped', proposal: round?.proposal ?? 0, reason: 'handing over' });
  expect(site.core.state.countOf('web')).toBe(0);
  site.pass(500, 'n1', 'n2', 'shop');
  expect(site.core.state.countOf('web')).toBe(2);
});
