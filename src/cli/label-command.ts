/** `tendril node label` and `tendril site label`. */

import { type Command, InvalidArgumentError } from 'commander';
import {
  claimsOf,
  claimsOfChanges,
  type LabelClaims,
} from '../core/model/messages/label-claims.ts';
import type { ChildKind } from '../core/model/messages/membership.ts';
import type { ChildView } from '../core/model/views/views.ts';
import type { ApiClient } from './api/api-client.ts';
import { withClient } from './connect.ts';
import { nameOf } from './kinds.ts';
import { addExamples, addYesOption } from './options.ts';
import { printable, type Shell } from './shell.ts';

interface LabelledKind {
  readonly kind: ChildKind;
  readonly word: 'node' | 'site' | 'cluster';
  readonly example: string;
}

const LABEL_HELP = {
  node: {
    text: 'They take precedence over labels from `tendril up --label`. A node cannot claim a label that begins with trusted/.',
    example: 'zone=north old-',
  },
  cluster: {
    text: "They must begin with trusted/. A node's trusted/ label applies here only if its site has the same label.",
    example: 'trusted/zone=pci',
  },
};

export function registerLabel(
  group: Command,
  shell: Shell,
  { kind, word, example }: LabelledKind,
): void {
  const help = LABEL_HELP[kind];
  const label = group
    .command('label')
    .description(
      `Changes the labels of the ${word} without a restart: KEY=VALUE sets one, KEY- removes one. ${help.text}`,
    )
    .argument('<name>', `name of the ${word}`)
    .argument('[labels...]', 'KEY=VALUE or KEY-')
    .option(
      '--confirm',
      `confirm the pending labels of the ${word}, or only those given, so that they can draw secrets, configs and private images`,
    );
  addExamples(
    addYesOption(label),
    `tendril ${word} label ${example} ${help.example}`,
    `tendril ${word} label ${example} --confirm`,
  ).action(async (written: string, words: string[], flags: { confirm?: true }, called: Command) => {
    const name = nameOf(word, written);
    const labels = Object.fromEntries(words.map(parseLabelChange));
    if (!flags.confirm && words.length === 0)
      throw new InvalidArgumentError('Expected KEY=VALUE, KEY- or --confirm.');
    const outcome = await withClient(shell, called, async (client) => {
      if (flags.confirm) return confirmPending(client, kind, name, claimsOfChanges(labels));
      const { effect } = await client.label(kind, name, labels);
      return effect === 'unchanged' ? effect : 'labelled';
    });
    shell.stdout.write(`${word}/${name} ${printable(outcome)}\n`);
  });
}

function parseLabelChange(text: string): [key: string, value: string | null] {
  const [, key, value] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (key !== undefined && value !== undefined) return [key, value];
  if (text.endsWith('-') && text.length > 1) return [text.slice(0, -1), null];
  throw new InvalidArgumentError(`"${text}" is not a label. Expected KEY=VALUE or KEY-.`);
}

/**
 * Each orchestrator between the user and a node confirms labels separately, so this confirms the
 * claims of each node by its path. It passes on only what the site on that path claims itself,
 * which is what the user can see before.
 */
async function confirmPending(
  client: ApiClient,
  kind: ChildKind,
  name: string,
  only: LabelClaims,
): Promise<string> {
  const child = await client.child(kind, name);
  const [top = name] = name.split('/');
  const shown = claimsIn(top === name ? child : await client.child('cluster', top));
  const isMeant = (claim: string) => (only.length > 0 ? only : shown).includes(claim);
  const isReachable = kind === 'cluster' && child.heartbeatMs !== undefined;
  const nodes = isReachable ? (await client.below([name]).nodes()).items : [];
  const confirmed = new Set<string>();
  for (const one of [child, ...nodes]) {
    const claims = claimsIn(one).filter(isMeant);
    if (claims.length === 0) continue;
    const { effect } = await (one === child
      ? client.label(kind, name, {}, claims)
      : client.label('node', `${name}/${one.name}`, {}, claims));
    const pending = claims.filter((claim) => one.pendingLabels?.includes(claim));
    if (effect !== 'unchanged')
      for (const claim of pending.length > 0 ? pending : claims) confirmed.add(claim);
  }
  return confirmed.size > 0 ? `confirmed: ${[...confirmed].join(', ')}` : 'unchanged';
}

function claimsIn({ pendingLabels = [], summary }: ChildView): LabelClaims {
  const groups = [...(summary?.groups ?? []), ...(summary?.unavailable?.groups ?? [])];
  return [...new Set([...pendingLabels, ...claimsOf(groups)])];
}
