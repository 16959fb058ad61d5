/** The faults of a soak run. Each lasts until it is healed. */
import { signalProcess } from '../../src/adapters/shared/linux/proc.ts';
import { pick, type Random } from '../../src/core/base/prng.ts';
import type { Deployment } from '../rig/deployment.ts';
import { RESTARTED } from './tree.ts';

const KINDS = ['none', 'none', 'instance', 'freeze', 'freeze', 'stop', 'kill', 'power'] as const;

export interface SoakFault {
  readonly kind: (typeof KINDS)[number];
  /** The process that it hits. */
  readonly target: string;
}

export function chooseFault(site: Deployment, random: Random): SoakFault {
  const kind = pick(random, KINDS);
  const isEnded = kind === 'stop' || kind === 'kill' || kind === 'power';
  return { kind, target: pick(random, isEnded ? RESTARTED : [...site.processes.keys()].sort()) };
}

export async function injectFault(site: Deployment, { kind, target }: SoakFault): Promise<void> {
  const node = site.node(target);
  if (kind === 'freeze') node.freeze();
  else if (kind === 'stop') await node.stop();
  else if (kind === 'kill') await node.kill();
  else if (kind === 'power') await node.powerCut();
  else if (kind === 'instance')
    for (const { pid } of node.instances().slice(0, 1)) signalProcess(pid, 'SIGKILL');
}

export async function healFault(site: Deployment, { kind, target }: SoakFault): Promise<void> {
  const node = site.node(target);
  if (kind === 'freeze') node.thaw();
  else if (kind !== 'none' && kind !== 'instance') await node.start();
}
