/** All commands, as `tendril help --all` lists them. A command's code loads when it is called. */

import type { Command } from 'commander';
import { CLI_FEATURES } from '../features/cli.ts';
import type { Shell } from './shell.ts';

/** Adds the command to the program. */
type RegisterCommand = (program: Command, shell: Shell) => void;

export interface CommandEntry {
  readonly name: string;
  readonly aliases?: readonly string[];
  readonly group: (typeof GROUPS)[number];
  readonly summary: string;
  /** The command works only on this machine, so it refuses `--site`. */
  readonly isLocal?: true;
  readonly load: () => Promise<{ readonly register: RegisterCommand }>;
}

export const GROUPS = [
  'Most used:',
  'Deploy:',
  'Inspect:',
  'Change:',
  'Nodes and fleet:',
  'Users:',
  'Recovery and certificates:',
  'Command line:',
] as const;

export const SUBCOMMANDS = CLI_FEATURES.flatMap(({ subcommands = [] }) => subcommands);

export const HELP_GROUP: (typeof GROUPS)[number] = 'Command line:';

export const COMMANDS: readonly CommandEntry[] = [
  {
    name: 'status',
    group: 'Most used:',
    summary: 'show the state of the fleet, and its problems',
    load: () => import('./commands/status.ts'),
  },
  {
    name: 'dashboard',
    group: 'Most used:',
    summary: 'open the web dashboard',
    load: () => import('./commands/dashboard.ts'),
  },
  {
    name: 'doctor',
    group: 'Inspect:',
    summary: 'check the connection and this machine',
    load: () => import('./commands/doctor.ts'),
  },
  {
    name: 'apply',
    group: 'Most used:',
    summary: 'create or update resources from files',
    load: () => import('./commands/apply.ts'),
  },
  {
    name: 'diff',
    group: 'Deploy:',
    summary: 'show what apply would change',
    load: () => import('./commands/diff.ts'),
  },
  {
    name: 'delete',
    group: 'Deploy:',
    summary: 'delete resources',
    load: () => import('./commands/delete.ts'),
  },
  {
    name: 'get',
    group: 'Most used:',
    summary: 'list services, instances, nodes and more',
    load: () => import('./commands/get.ts'),
  },
  {
    name: 'describe',
    group: 'Most used:',
    summary: 'show details of a service, an instance or a node',
    load: () => import('./commands/describe.ts'),
  },
  {
    name: 'logs',
    group: 'Most used:',
    summary: 'show the output of instances',
    load: () => import('./commands/logs.ts'),
  },
  {
    name: 'events',
    group: 'Inspect:',
    summary: 'show recent events',
    load: () => import('./commands/events.ts'),
  },
  {
    name: 'audit',
    group: 'Inspect:',
    summary: 'show who changed what, and verify it',
    load: () => import('./commands/audit.ts'),
  },
  {
    name: 'history',
    group: 'Inspect:',
    summary: 'list recent versions of a service or application',
    load: () => import('../releases/cli/history.ts'),
  },
  {
    name: 'resolve',
    group: 'Inspect:',
    summary: 'show which instance a user is routed to',
    load: () => import('../services/self-organising/cli/resolve.ts'),
  },
  {
    name: 'rollback',
    group: 'Most used:',
    summary: 'roll a service or application back',
    load: () => import('../releases/cli/rollback.ts'),
  },
  {
    name: 'rollout',
    group: 'Most used:',
    summary: 'show, pause or promote rollouts; pin sites',
    load: () => import('../services/waves/cli/rollout.ts'),
  },
  {
    name: 'restart',
    group: 'Change:',
    summary: 'replace the instances of a service, one at a time',
    load: () => import('../services/rollouts/cli/restart.ts'),
  },
  {
    name: 'stop',
    group: 'Change:',
    summary: 'stop a service, keeping its data and its place',
    load: () => import('../services/rollouts/cli/stop.ts'),
  },
  {
    name: 'start',
    group: 'Change:',
    summary: 'start a stopped service',
    load: () => import('../services/rollouts/cli/start.ts'),
  },
  {
    name: 'set',
    group: 'Change:',
    summary: 'set or remove one value of a site, config or secret',
    load: () => import('../changes/cli/set.ts'),
  },
  {
    name: 'scale',
    group: 'Change:',
    summary: 'change the number of instances of a service',
    load: () => import('./commands/scale.ts'),
  },
  {
    name: 'migrate',
    group: 'Change:',
    summary: 'move an instance to another node or site',
    load: () => import('../services/live-migration/cli/migrate.ts'),
  },
  {
    name: 'rebalance',
    group: 'Change:',
    summary: 'move instances to better places, such as new nodes',
    load: () => import('../services/scheduling/cli/rebalance.ts'),
  },
  {
    name: 'node',
    group: 'Nodes and fleet:',
    summary: 'list, label, drain, reboot and remove nodes, or open a shell',
    load: () => import('./commands/node.ts'),
  },
  {
    name: 'site',
    group: 'Most used:',
    summary: 'list, label, cordon, drain and remove sites',
    load: () => import('./commands/site.ts'),
  },
  {
    name: 'cluster',
    group: 'Nodes and fleet:',
    summary: 'manage regions and micro clouds like sites',
    load: () => import('./commands/cluster.ts'),
  },
  {
    name: 'quota',
    group: 'Nodes and fleet:',
    summary: 'show or change the quota of a namespace',
    load: () => import('./commands/quota.ts'),
  },
  {
    name: 'user',
    group: 'Users:',
    summary: 'create, list and delete users; grant and revoke roles',
    load: () => import('./commands/user.ts'),
  },
  {
    name: 'whoami',
    group: 'Users:',
    summary: 'show your name, roles and permissions',
    load: () => import('./commands/whoami.ts'),
  },
  {
    name: 'token',
    group: 'Most used:',
    summary: 'create tokens for new sites, nodes and users',
    load: () => import('./commands/token.ts'),
  },
  {
    name: 'namespace',
    group: 'Command line:',
    summary: 'create, list and select namespaces',
    load: () => import('./commands/namespace.ts'),
  },
  {
    name: 'context',
    group: 'Command line:',
    summary: 'list, add and select orchestrators',
    load: () => import('./commands/context.ts'),
  },
  {
    name: 'login',
    group: 'Command line:',
    summary: 'sign in with OpenID Connect',
    load: () => import('./commands/login.ts'),
  },
  {
    name: 'completion',
    group: 'Command line:',
    summary: 'print a completion script for your shell',
    load: () => import('./commands/completion.ts'),
  },
  {
    name: 'schema',
    group: 'Command line:',
    summary: 'print the JSON Schema of manifests for your editor',
    load: () => import('./commands/schema.ts'),
  },
  {
    name: 'version',
    group: 'Command line:',
    summary: 'print the version',
    load: () => import('./commands/version.ts'),
  },
  ...CLI_FEATURES.flatMap(({ commands }) => commands),
];
