/** Describes each action as data: its API request and the equivalent command. */
import { wordForUsers } from '../../../src/core/base/site-word.ts';
import type { ChildKind } from '../../../src/core/model/messages/membership.ts';

export interface Action {
  /** The arguments after `tendril`. */
  readonly command: readonly string[];
  /** Defaults to POST. */
  readonly method?: 'DELETE' | 'PUT';
  readonly path: string;
  readonly body?: object;
  /** The path from the orchestrator that the page shows to the one that gets the request. */
  readonly below?: readonly string[];
}

/** A node of this orchestrator, a cluster, or a node of a cluster. */
export interface ChosenPlace {
  readonly kind: ChildKind;
  /** The name or path of the place, such as `n2` or `garching/n2`. */
  readonly name: string;
}

function onService(verb: string, service: string, words: string[] = [], body?: object): Action {
  const path = `/v1/services/${encodeURIComponent(service)}/${verb}`;
  return { command: [verb, service, ...words], path, ...(body && { body }) };
}

export function scale(service: string, replicas: number): Action {
  return onService('scale', service, [String(replicas)], { replicas });
}

/** Builds the action that restarts, stops or starts a service, at one site if `site` is given. */
export function operate(
  verb: 'restart' | 'stop' | 'start',
  service: string,
  site?: string,
): Action {
  return { ...onService(verb, service), below: site?.split('/') ?? [] };
}

export function approveSite(machine: string, name: string): Action {
  return {
    command: ['node', 'approve', machine.slice(0, 12), '--role', 'site', '--name', name],
    method: 'PUT',
    path: `/v1/enrolments/${encodeURIComponent(machine)}/approval`,
    body: { name, role: 'site' },
  };
}

export function approveMember(name: string): Action {
  const command = ['authority', 'approve', name];
  return { command, path: '/v1/authority/approve', body: { names: [name] } };
}

export function steerRollout(verb: string, kind: string, name: string): Action {
  const path = `/v1/rollouts/${encodeURIComponent(name)}/${verb}?kind=${kind}`;
  return { command: ['rollout', verb, kind === 'Service' ? name : `application/${name}`], path };
}

/** Builds the action that pins a site to `version`, or unpins it if that is omitted. */
export function pinSite(kind: string, name: string, site: string, version?: number): Action {
  const { command, path } = steerRollout(version ? 'pin' : 'unpin', kind, name);
  const words = version ? ['--version', String(version)] : [];
  return { command: [...command, '--site', site, ...words], path, body: { site, version } };
}

export function rollBack(service: string, to: number): Action {
  return onService('rollback', service, ['--to', String(to)], { to });
}

/** Builds an action on all members of an application. */
export function operateApplication(
  verb: 'restart' | 'stop' | 'start' | 'rollback',
  name: string,
): Action {
  const path = `/v1/applications/${encodeURIComponent(name)}/${verb}`;
  return { command: [verb, `application/${name}`], path };
}

export function rollBackApplication(name: string, to: number): Action {
  const { command, path } = operateApplication('rollback', name);
  return { command: [...command, '--to', String(to)], path, body: { to } };
}

export function deleteService(name: string): Action {
  const path = `/v1/services/${encodeURIComponent(name)}`;
  return { command: ['delete', 'service', name], method: 'DELETE', path };
}

export function deleteApplication(name: string): Action {
  const path = `/v1/applications/${encodeURIComponent(name)}`;
  return { command: ['delete', 'application', name], method: 'DELETE', path };
}

/** Builds the action that migrates an instance. A null `target` means any other node. */
export function migrate(instance: string, target: ChosenPlace | null, isLive: boolean): Action {
  const to = target ? ['--to', `${wordForUsers(target.kind)}/${target.name}`] : [];
  return {
    command: ['migrate', instance, ...to, ...(isLive ? ['--live'] : [])],
    path: `/v1/instances/${encodeURIComponent(instance)}/migrate`,
    body: { ...(target && { [target.kind]: target.name }), ...(isLive && { live: true }) },
  };
}

export function drain(kind: ChildKind, name: string, force = false): Action {
  const path = `/v1/${kind}s/${encodeURIComponent(name)}/drain`;
  const command = [kind, 'drain', name, ...(force ? ['--force'] : [])];
  return { command, path, body: { draining: true, ...(force && { force }) } };
}

/** Builds the action that uncordons a node or cluster, which also ends a drain. */
export function uncordon(kind: ChildKind, name: string): Action {
  const path = `/v1/${kind}s/${encodeURIComponent(name)}/cordon`;
  return { command: [kind, 'uncordon', name], path, body: { cordoned: false } };
}

export function removeSite(path: string, acceptsLoss: boolean): Action {
  const below = path.split('/');
  const name = below.pop() ?? '';
  return {
    below,
    command: ['site', 'remove', name, ...(acceptsLoss ? ['--accept-loss'] : [])],
    method: 'DELETE',
    path: `/v1/clusters/${encodeURIComponent(name)}${acceptsLoss ? '?acceptLoss=true' : ''}`,
  };
}

export function revokeSite(path: string): Action {
  const below = path.split('/');
  const name = below.pop() ?? '';
  return {
    below,
    command: ['site', 'revoke', name],
    method: 'PUT',
    path: `/v1/clusters/${encodeURIComponent(name)}/revocation`,
  };
}

/** Builds the action that deletes what was declared about a site. */
export function deleteSite(path: string): Action {
  const command = ['delete', 'site', path];
  return { command, method: 'DELETE', path: `/v1/sites/${encodeURIComponent(path)}` };
}

export function revokeToken(id: string): Action {
  const path = `/v1/tokens/${encodeURIComponent(id)}`;
  return { command: ['token', 'revoke', id], method: 'DELETE', path };
}

export function cancelRun(id: string): Action {
  return { command: ['task', 'cancel', id], path: `/v1/runs/${encodeURIComponent(id)}/cancel` };
}

/**
 * Formats the equivalent `tendril` command. `cluster` is the path from the orchestrator that serves
 * the page.
 */
export function commandLine(words: readonly string[], cluster: readonly string[]): string {
  const place = cluster.length > 0 ? ['--site', cluster.join('/')] : [];
  return ['tendril', ...place, ...words].map(quoteForShell).join(' ');
}

/**
 * Makes a word safe to paste into a shell, because names reported by a cluster are untrusted.
 * Quoting alone is not enough: terminals interpret pasted control characters inside quotes, and
 * fish interprets backslashes.
 */
function quoteForShell(word: string): string {
  if (/^[\w@%+=:,./-]+$/.test(word)) return word;
  return `'${word.replace(/\p{C}/gu, '?').replace(/['\\]/g, "'\\$&'")}'`;
}
