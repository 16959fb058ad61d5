/** Nodes and formations for tests. */
import type { Formation } from './formation.ts';
import type { PoolMember } from './pool-member.ts';

export const keyOf = (node: string) => node.charCodeAt(0).toString(16).padEnd(64, '0');

export function freeNode(name: string, more: Partial<PoolMember> = {}): PoolMember {
  return {
    name,
    labels: { os: 'linux' },
    position: undefined,
    publicKeyFingerprint: keyOf(name),
    cluster: null,
    topology: null,
    isConnected: true,
    ...more,
  };
}

/** The first member founds the cluster. */
export function formationOf(
  number: number,
  nodes: readonly string[],
  more: Partial<Formation> = {},
): Formation {
  return {
    number,
    firstNumber: 1,
    cluster: 'milan-north-m1',
    leadership: 'standing',
    founder: nodes[0] ?? 'a',
    members: nodes.map((node) => ({
      node,
      name: node,
      labels: {},
      publicKeyFingerprint: keyOf(node),
      isVoter: true,
    })),
    ...more,
  };
}

export const MEETING_POINT = { url: 'https://a:7443', caFingerprint: keyOf('a') };
