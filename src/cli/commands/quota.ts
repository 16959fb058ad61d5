/** `tendril quota [NAMESPACE] [RESOURCE=AMOUNT...]` */

import type { Command } from 'commander';
import { namespaceKind } from '../../core/kinds/namespace/kind.ts';
import {
  type NamespaceSpec,
  type NamespaceView,
  namespaceSchema,
} from '../../core/kinds/namespace/schema.ts';
import { isCustomKind } from '../../core/kinds/registry.ts';
import { CodedError } from '../../core/model/errors.ts';
import { formatQuotaAmount, QUOTA_RESOURCES } from '../../core/model/quota.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import { validate } from '../../core/model/validation.ts';
import { withClient } from '../connect.ts';
import { refuse } from '../manifest/apply-all.ts';
import { addExamples } from '../options.ts';
import { formatTable } from '../output/table.ts';
import { lineWidthOf } from '../output/wrap-text.ts';
import { printable, type Shell } from '../shell.ts';

const NAMES: readonly string[] = [...QUOTA_RESOURCES, 'rate', 'burst'];

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('quota')
    .description(
      "Shows a namespace's quota usage, or changes its quota and rate limit. " +
        `A quota never stops running instances.\n\nNames: ${NAMES.join(', ')}. rate is in requests per second. The name of a custom kind limits the number of its resources.`,
    )
    .argument('[namespace]', 'name of the namespace (default: from -n or the context)')
    .argument('[changes...]', 'NAME=AMOUNT, or NAME=none for no limit');
  addExamples(
    command,
    'tendril quota',
    'tendril quota shop cpu=4 memory=8Gi instances=20 rate=50',
    'tendril quota shop instances=none',
  ).action(async (first: string | undefined, rest: string[], _flags: unknown, called: Command) => {
    const isChange = first?.includes('=') === true;
    const amounts = new Map((isChange ? [first, ...rest] : rest).map(parseChange));
    await withClient(shell, called, async (client) => {
      const name = first === undefined || isChange ? client.transport.namespace : first;
      const read = () => client.resource(namespaceKind, name) as Promise<NamespaceView>;
      if (amounts.size > 0) {
        const { labels, spec } = await read();
        const changed = {
          apiVersion: API_VERSION,
          kind: 'Namespace',
          metadata: { name, labels },
          spec: withAmounts(spec, amounts),
        };
        const resource = validate(namespaceSchema, changed);
        if (!resource.ok) {
          const details = resource.error.map(({ message, path }) => ({
            field: String(path.at(-1)),
            message,
          }));
          throw new CodedError('invalid_request', '', details);
        }
        const results = await client.apply([resource.value], { dryRun: false });
        refuse(results, []);
        const warning = results[0]?.warning;
        if (warning) shell.stderr.write(`warning: namespace/${name}: ${printable(warning)}\n`);
      }
      shell.stdout.write(formatUse(await read(), shell));
    });
  });
}

function parseChange(word: string): readonly [string, unknown] {
  const [name = '', amount = ''] = word.split('=');
  if (!(NAMES.includes(name) || isCustomKind(name)) || amount === '')
    throw new CodedError(
      'invalid_request',
      `${JSON.stringify(word)} is not NAME=AMOUNT, where NAME is one of ${NAMES.join(', ')} or a custom kind`,
    );
  if (amount === 'none') return [name, undefined];
  return [name, Number.isNaN(Number(amount)) ? amount : Number(amount)];
}

function withAmounts(spec: NamespaceSpec, amounts: ReadonlyMap<string, unknown>): object {
  const { kinds: present, ...builtIn } = spec.quota ?? {};
  const ofKinds = [...new Map([...Object.entries(present ?? {}), ...amounts])].filter(
    ([name, amount]) => isCustomKind(name) && amount !== undefined,
  );
  const { rate, burst, ...quota } = {
    ...builtIn,
    kinds: ofKinds.length > 0 ? Object.fromEntries(ofKinds) : undefined,
    rate: spec.rateLimit?.requestsPerSecond,
    burst: spec.rateLimit?.burst,
    ...Object.fromEntries([...amounts].filter(([name]) => !isCustomKind(name))),
  };
  const hasQuota = Object.values(quota).some((amount) => amount !== undefined);
  const hasRateLimit = rate !== undefined || amounts.get('burst') !== undefined;
  return {
    ...spec,
    quota: hasQuota ? quota : undefined,
    rateLimit: hasRateLimit ? { requestsPerSecond: rate, burst } : undefined,
  };
}

function formatUse(
  { spec: { quota, rateLimit }, kindUse, use }: NamespaceView,
  shell: Shell,
): string {
  const rows: string[][] = QUOTA_RESOURCES.map((resource) => {
    const most = quota?.[resource];
    const limit = most === undefined ? 'none' : formatQuotaAmount(resource, most);
    return [resource, formatQuotaAmount(resource, use[resource]), limit];
  });
  for (const [kind, most] of Object.entries(quota?.kinds ?? {}))
    rows.push([kind, String(kindUse?.[kind] ?? 0), String(most)]);
  if (rateLimit) rows.push(['rate', '', `${rateLimit.requestsPerSecond} per second`]);
  if (rateLimit?.burst) rows.push(['burst', '', String(rateLimit.burst)]);
  return formatTable({ head: ['RESOURCE', 'USED', 'LIMIT'], rows }, lineWidthOf(shell));
}
