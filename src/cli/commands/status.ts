/** `tendril status` */

import type { Command } from 'commander';
import { listNames } from '../../core/base/list-names.ts';
import { wordForUsers } from '../../core/base/site-word.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { GroupView } from '../../core/model/views/replicas.ts';
import type { StatusView } from '../../core/model/views/views.ts';
import { CLI_FEATURES } from '../../features/cli.ts';
import { formatSites, readSites } from '../../services/sites/cli/status-table.ts';
import { withClient } from '../connect.ts';
import { Exit } from '../exit-codes.ts';
import { addExamples, addOutputOption } from '../options.ts';
import { formatAge } from '../output/age.ts';
import { formatFields, formatSectionLines, section } from '../output/fields.ts';
import { formatJson } from '../output/json.ts';
import { type Painter, painter } from '../output/painter.ts';
import { lineWidthOf } from '../output/wrap-text.ts';
import { readableNamespaces } from '../readable-namespaces.ts';
import { printable, type Shell, wantsColour } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('status')
    .description(
      'Shows the release, health and last backup of each site, the problems, what awaits you, and the orchestrator.',
    );
  addOutputOption(command, ['text', 'json']);
  addExamples(command, 'tendril status', 'tendril --site garching status -o json').action(
    (flags: { output: string }, called: Command) =>
      withClient(shell, called, async (client) => {
        // Check the replicas first: waiting helps during an election, but not without a quorum.
        const first = await client.group().catch(withoutReplicas);
        const hasNoQuorum =
          first !== null && first.leader === null && !first.paused && !first.quorum;
        const status = hasNoQuorum ? null : await client.status().catch(leaderless);
        if (status === null) {
          const group = hasNoQuorum ? first : await client.group();
          shell.stdout.write(
            flags.output === 'json'
              ? formatJson({ group })
              : formatLeaderless(group, client.transport.destination, painter(wantsColour(shell))),
          );
          throw new Exit('failed');
        }
        const context = {
          nowMs: shell.nowMs(),
          paint: painter(wantsColour(shell)),
          lineWidth: lineWidthOf(shell),
        };
        const [sites, ...parts] = await Promise.all([
          readSites(client),
          ...CLI_FEATURES.flatMap((feature) => feature.statusPart?.(client, context) ?? []),
        ]);
        if (flags.output === 'json') {
          const all = Object.assign({ ...status, sites }, ...parts.map(({ fields }) => fields));
          shell.stdout.write(formatJson(all));
          return;
        }
        const namespaces = await readableNamespaces(client, 'services.read');
        const sections = [
          formatSites(sites, context),
          formatNotices(status, context.lineWidth),
          ...parts.map(({ text }) => text),
          '\n',
          formatStatus(
            status,
            client.transport.destination,
            context.nowMs,
            context.paint,
            namespaces,
          ),
        ];
        shell.stdout.write(sections.join('').trimStart());
      }),
  );
}

/**
 * Handles the error of a request for the replicas. Returns null if there are none because the log
 * is in etcd, or if the user may not see the machines. Rethrows other errors.
 */
export function withoutReplicas(error: unknown): null {
  if (error instanceof CodedError && ['not_found', 'forbidden'].includes(error.code)) return null;
  throw error;
}

/**
 * Returns null if the error means that the replica knows no leader, and rethrows any other error.
 */
function leaderless(error: unknown): null {
  if (error instanceof CodedError && (error.code === 'no_quorum' || error.code === 'not_leading'))
    return null;
  throw error;
}

/**
 * Formats the orchestrator's own lines. `namespaces` lists the namespaces whose services were
 * counted, or is null for all.
 */
export function formatStatus(
  status: StatusView,
  server: string,
  nowMs: number,
  paint: Painter,
  namespaces: readonly string[] | null = null,
): string {
  const { parent, nodes, clusters, instances } = status;
  const connected = ({ known, connected: up }: { known: number; connected: number }) => {
    const text = `${known}${known > 0 ? `, ${up} connected` : ''}`;
    return up < known ? paint.warn(text) : text;
  };
  const waiting =
    instances.waiting > 0 ? `, ${paint.warn(`${instances.waiting} waiting for a node`)}` : '';
  const counted = (text: string) => {
    if (namespaces === null) return text;
    return namespaces.length > 0 ? `${text} (in your namespaces)` : 'hidden by your roles';
  };
  return formatFields([
    ['Orchestrator', `${paint.strong(status.name)} (${wordForUsers(status.level)}), ${server}`],
    ['Version', `${status.software}, up ${formatAge(nowMs - status.startedAtMs)}`],
    ...(status.group ? [['Replicas', groupText(status.group, paint)] as const] : []),
    ['Parent', parent === null ? 'none' : `${parent.url}, ${parentState(parent, nowMs, paint)}`],
    ['Nodes', `${connected(nodes)}${clusters.known > 0 ? ' (excluding sites)' : ''}`],
    ['Sites', connected(clusters)],
    ['Services', counted(String(status.services))],
    ['Instances', counted(`${instances.running}/${instances.wanted} running${waiting}`)],
    ['Log', `entry ${status.log.index}, snapshot at ${status.log.snapshotIndex}`],
  ]);
}

/** The members of an application usually share a notice, which is then shown once. */
export function formatNotices({ notices = [] }: StatusView, lineWidth?: number): string {
  const lines = [...Map.groupBy(notices, ({ text }) => text)].map(([text, same]) =>
    printable(`${listNames(same.map(({ service }) => service))}: ${text}`),
  );
  return lines.length > 0
    ? section('Stopped or waiting', formatSectionLines(lines, lineWidth))
    : '';
}

/** The status while there is no leader. */
export function formatLeaderless(group: GroupView, server: string, paint: Painter): string {
  const why = group.quorum
    ? 'an election is in progress'
    : 'no quorum, so nothing can be changed now; instances keep running';
  return formatFields([
    ['Orchestrator', server],
    ['Leader', paint.bad(`none: ${why}`)],
    ['Replicas', groupText({ ...group, leader: null }, paint)], // a learner may still name the old leader
  ]);
}

function groupText({ replicas, leader, leadership, paused }: GroupView, paint: Painter): string {
  const voters = replicas.filter(({ role }) => role === 'voter').length;
  const learners = replicas.filter(({ role }) => role === 'learner').length;
  const away = replicas.filter(({ connected }) => connected === false).map(({ name }) => name);
  const parts = [
    `${voters} ${voters === 1 ? 'voter' : 'voters'}`,
    ...(learners > 0 ? [`${learners} ${learners === 1 ? 'learner' : 'learners'}`] : []),
    ...(leader === null ? [] : [`${leader} leads`]),
    ...(leadership === 'on-demand' ? [paused ? 'on demand, paused' : 'on demand'] : []),
    ...(away.length > 0 ? [paint.warn(`unreachable: ${away.join(', ')}`)] : []),
  ];
  return parts.join(', ');
}

function parentState(
  parent: NonNullable<StatusView['parent']>,
  nowMs: number,
  paint: Painter,
): string {
  const since = `for ${formatAge(nowMs - parent.sinceMs)}`;
  if (parent.connected) return `${paint.good('connected')} ${since}`;
  return `${paint.bad('not connected')} ${since}${parent.problem ? `: ${parent.problem}` : ''}`;
}
