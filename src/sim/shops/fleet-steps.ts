/** Reboots, revocations, replacements and rotations, as far as the cores decide them. */

import { must } from '../../core/base/assert.ts';
import { pick } from '../../core/base/prng.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { findRebootObstacle, hasMovingInstances } from '../../features/reboots/core/checks.ts';
import { authorityOf, generationOf } from '../../services/authority/core/state.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { SECRET_HASH } from '../node-machine.ts';
import type { Round } from './round.ts';
import type { Site } from './site.ts';

/** Longer than a download, which a moving instance or a new box may need. */
const START_MS = 200_000;

/** Before the phase `stopping`, only instances that have moved may stop. */
export async function rebootNode(round: Round): Promise<void> {
  const { allowed, site, world } = round;
  const box = round.pickBox();
  const mayReboot = () => {
    const view = world.viewOf(site.leader);
    if (!view || !box.agent) return false;
    return findRebootObstacle(view, box.name) === null && !hasMovingInstances(view, box.name);
  };
  await round.waitAtMost(START_MS, mayReboot);
  const { agent, host } = box;
  if (!agent) return;
  allowed.failedOver.add(box);
  agent.setRebootPhase('announced');
  await round.wait([2_000, 5_000]);
  const isReady = await round.waitAtMost(START_MS, mayReboot);
  if (round.isUndisturbed && !isReady) throw new SimulationFailure(`${box.name} cannot reboot`);
  // The phase ends with its process.
  if (box.agent !== agent) return;
  if (!isReady) return agent.setRebootPhase('idle');
  agent.setRebootPhase('stopping');
  await round.waitAtMost(START_MS, () => box.agent !== agent || !agent.core.hasActiveInstances);
  if (box.agent !== agent) return;
  if (host.running().length > 0)
    throw new SimulationFailure(`${box.name} reboots while it runs [${host.running()}]`);
  await round.keepOff(box, 'powerCut', [10_000, 60_000]);
}

/** The site keeps selling while it is locked out, and returns with its key. Nothing may stop. */
export async function revokeByMistake(round: Round): Promise<void> {
  const site = pickSite(round, ['ulm', 'jena', 'graz']);
  await revoke(round, site);
  await admit(round, site, site.key);
}

/** A blank box takes over, and has to wait for its data (shops/no-lost-sale). */
export async function replaceBox(round: Round): Promise<void> {
  const { allowed, world } = round;
  const site = pickSite(round, ['ulm', 'jena']);
  const box = must(site.boxes[0], 'a box');
  await revoke(round, site);
  const start = box.shutDown('powerCut');
  allowed.replaced = site;
  box.part = { ...box.part, disk: new MemoryDisk(world.clock) };
  box.part.disk.syncMs = world.knobs.syncMs;
  site.forgetDownloads();
  const restore = box.volumes.replace();
  await admit(round, site, sha256(world.newId('key')));
  start();
  await round.wait([START_MS, 2 * START_MS]);
  restore();
  void box.agent?.volumes.refresh();
}

/** The site has no session until it is approved, and then a new key (rotation/no-restart). */
export async function distrustAuthority(round: Round): Promise<void> {
  const { world } = round;
  const [{ root }, site] = [world, pickSite(round, ['ulm', 'jena', 'graz'])];
  const keptToken = world.newId('token');
  const token = { id: keptToken, secretHash: SECRET_HASH, expiresAtMs: null, uses: null };
  await round.submit(root, { type: 'createToken', role: 'admin', ...token });
  const state = root.orchestrator?.core.state;
  if (!state?.tokens.has(keptToken)) return; // the root is restarting
  const generation = generationOf(authorityOf(state).history);
  const formerCas = Array.from({ length: generation }, () => ({ caPem: '', crossPem: '' }));
  const next = { history: { caPem: '', formerCas }, sealedKeys: {}, offline: [site.name] };
  await round.submit(root, { type: 'rotateAuthority', generation, keptToken, next, now: true });
  site.isRevoked = true;
  await round.wait([START_MS, 2 * START_MS]);
  if (root.orchestrator?.core.hasSession(site.name))
    throw new SimulationFailure(`${site.name} has a session without approval`);
  await round.submit(root, { type: 'approveMembers', names: [site.name] });
  const key = { formerKey: site.key, publicKeyFingerprint: sha256(world.newId('key')) };
  await round.submit(root, {
    type: 'confirmKey',
    name: site.name,
    key,
    generation: generation + 1,
  });
  site.key = key.publicKeyFingerprint;
  site.isRevoked = false;
}

function pickSite({ random, site, world }: Round, names: readonly string[]): Site {
  return names.includes(site.name) ? site : world.siteNamed(pick(random, names));
}

async function revoke(round: Round, site: Site): Promise<void> {
  const { random, world } = round;
  await round.submit(world.root, { type: 'revokeSite', child: site.name });
  site.isRevoked = true;
  await round.wait([1_000, 1_000]); // the session ends when its connection has closed
  const hasSession = () => world.root.orchestrator?.core.hasSession(site.name) === true;
  if (await round.waitAtMost(pick(random, [10_000, 400_000]), hasSession))
    throw new SimulationFailure(`sites/revoked-opens-nothing: ${site.name} has a session`);
}

async function admit(round: Round, site: Site, key: string): Promise<void> {
  const { root } = round.world;
  const id = round.world.newId('token');
  const common = { name: site.name, secretHash: SECRET_HASH };
  const token = { ...common, id, role: 'cluster', expiresAtMs: null, uses: 1 } as const;
  const child = { ...common, kind: 'cluster', publicKeyFingerprint: key, tokenId: id } as const;
  await round.submit(root, { type: 'createToken', ...token });
  await round.submit(root, { type: 'registerChild', ...child });
  site.key = key;
  site.isRevoked = false;
}
