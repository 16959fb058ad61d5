/** `tendril doctor` */

import type { Command } from 'commander';
import { checksOfNode } from '../../services/conditions/cli/node-checks.ts';
import { withClient } from '../connect.ts';
import { isCliOnly, requireFullPackage } from '../context/cli-only.ts';
import type { ConnectionFlags } from '../context/target.ts';
import type { Check } from '../doctor/check.ts';
import { checkConnection } from '../doctor/connection-checks.ts';
import { checkMachine } from '../doctor/machine-checks.ts';
import { Exit } from '../exit-codes.ts';
import { addExamples, addOutputOption } from '../options.ts';
import { formatJson } from '../output/json.ts';
import { type Painter, painter } from '../output/painter.ts';
import { LINE_WIDTH, wrapText } from '../output/wrap-text.ts';
import { printable, type Shell, wantsColour } from '../shell.ts';

interface DoctorFlags extends ConnectionFlags {
  readonly dataDir?: string;
  readonly local?: boolean;
  readonly output: 'text' | 'json';
}

export function register(program: Command, shell: Shell): void {
  const command = program.command('doctor');
  command
    .description(
      'Checks the connection to the orchestrator, and whether this machine can run services. ' +
        'With a node, shows the checks of that machine instead. ' +
        'Suggests a fix for each problem.\n\nThe exit code is 1 if a check fails. Warnings do not count.',
    )
    .argument('[node]', 'node to check; a node at a site is SITE/NODE')
    .option('--local', 'check only this machine')
    .option('--data-dir <dir>', 'data directory to check (TENDRIL_DATA_DIR)');
  addOutputOption(command, ['text', 'json']);
  addExamples(command, 'tendril doctor', 'tendril doctor --local', 'tendril doctor ulm/box').action(
    async (node: string | undefined, _flags: unknown, called: Command) => {
      const flags = called.optsWithGlobals<DoctorFlags>();
      const groups = node
        ? await checkRemotely(shell, called, node)
        : await checkHere(shell, flags);
      const checks = groups.flatMap(([, group]) => group);
      const width = shell.stdout.isTTY ? LINE_WIDTH : undefined;
      if (flags.output === 'json') shell.stdout.write(formatJson({ items: checks }));
      else
        shell.stdout.write(
          groups
            .map(([title, group]) => formatChecks(title, group, painter(wantsColour(shell)), width))
            .join('\n'),
        );
      if (checks.some((check) => check.result === 'fail')) throw new Exit('failed');
    },
  );
}

type CheckGroup = readonly [title: string, checks: readonly Check[]];

async function checkHere(shell: Shell, flags: DoctorFlags): Promise<CheckGroup[]> {
  const groups: CheckGroup[] = [];
  if (flags.local) requireFullPackage(shell, 'checking this machine');
  else groups.push(['Connection', await checkConnection(shell, flags)]);
  if (isCliOnly(shell)) return groups;
  return [...groups, ['This machine', await checkMachine(shell, flags.dataDir)]];
}

async function checkRemotely(shell: Shell, called: Command, node: string): Promise<CheckGroup[]> {
  const view = await withClient(shell, called, (client) => client.child('node', node));
  return [[`Node ${node}`, checksOfNode(view)]];
}

export function formatChecks(
  title: string,
  checks: readonly Check[],
  paint: Painter,
  lineWidth = Number.POSITIVE_INFINITY,
): string {
  const tones = { ok: paint.good, warn: paint.warn, fail: paint.bad };
  const width = Math.max(...checks.map((check) => check.name.length));
  const lines = checks.map(({ result, name, finding, advice }) => {
    const line = `  ${tones[result](result.padEnd(4))}  ${name.padEnd(width)}  ${printable(finding)}\n`;
    if (!advice) return line;
    const indent = ' '.repeat('  warn  '.length + width + 2);
    const wrapped = wrapText(advice, lineWidth - indent.length - 3).join(`\n${indent}   `);
    return `${line}${indent}${paint.dim('->')} ${wrapped}\n`;
  });
  return `${paint.strong(title)}\n${lines.join('')}`;
}
