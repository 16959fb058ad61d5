/**
 * Checks a user's call about an application's data, and passes it to the child that has the data.
 */
import { forwardingHeaders } from '../../../api/access/forwarding.ts';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { refusalError } from '../../../api/errors.ts';
import type { Permission } from '../../../core/access/permissions.ts';
import { scopeOfVolume } from '../../../core/access/scopes.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ByteStream, NodeCall } from '../../../core/model/messages/node-call.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { CallNode } from '../../../io/node-client.ts';
import { backupLimits } from '../core/limits.ts';
import {
  chooseHolder,
  findOnlyNode,
  type LocatedData,
  listMeanings,
  locateData,
  nameInCluster,
  requireUsablePlace,
} from '../core/locate.ts';
import {
  type DataTarget,
  type FilesQuery,
  type JobOrder,
  type JobReference,
  LIST_SNAPSHOTS,
  READ_FILES,
  type SnapshotList,
  START_JOB,
  type VolumeJob,
} from '../core/node-calls.ts';
import { sortNewestFirst } from '../core/policy.ts';
import type { AccessVolumes } from '../core/requests.ts';
import type { ListedSnapshot } from '../core/snapshot.ts';
import type { CopyCatalog } from '../ports/snapshot-copies.ts';

export interface VolumeRelayComponents {
  readonly state: () => OrchestratorState;
  readonly isOnline: (child: string) => boolean;
  readonly catalog: CopyCatalog;
  readonly callNode: CallNode;
}

/** A call of a user whose permission has been checked. */
interface CheckedTarget {
  readonly user: UserBackend;
  readonly name: string;
  readonly on: string;
  readonly data: LocatedData;
  readonly signal?: AbortSignal;
}

export class VolumeRelay {
  readonly #components: VolumeRelayComponents;

  constructor(components: VolumeRelayComponents) {
    this.#components = components;
  }

  async startJob(user: UserBackend, order: JobOrder): Promise<VolumeJob> {
    const { action } = order;
    const target = this.#check(user, 'services.write', order);
    const { layout, members } = target.data;
    if (members.length === 0 && action.type !== 'forget' && action.type !== 'verify')
      throw new CodedError('not_found', `application or service ${order.name}; apply it first`);
    const child = await this.#authorise(target, action);
    if (action.type === 'restore') {
      const { allowsOtherSite = false, snapshot: id } = action;
      const { application } = layout;
      // A site reads its own copies anyway, and gets another site's only if the operator says so.
      if (allowsOtherSite || !this.#isCluster(child))
        this.#components.catalog.grant({ allowsOtherSite, application, child, id });
    }
    const job = await this.#call(target, child, START_JOB, { ...order, layout });
    return { ...job, on: joinPath(child, job.on) };
  }

  async callJob<Input extends JobReference>(
    user: UserBackend,
    call: NodeCall<Input, VolumeJob>,
    input: Input,
  ): Promise<VolumeJob> {
    const target = this.#check(user, 'services.write', input);
    const child = chooseHolder(this.#components.state(), target.data, target.on);
    const job = await this.#call(target, child, call, input);
    return { ...job, on: joinPath(child, job.on) };
  }

  async readFiles(user: UserBackend, query: FilesQuery, signal: AbortSignal): Promise<ByteStream> {
    const target = { ...this.#check(user, 'instances.exec', query), signal };
    const child = await this.#authorise(target, { type: 'read', path: query.path ?? '' });
    return this.#call(target, child, READ_FILES, query);
  }

  async listSnapshots(
    user: UserBackend,
    query: DataTarget,
    signal: AbortSignal,
  ): Promise<SnapshotList> {
    const checked = this.#check(user, 'services.read', query);
    const target = { ...checked, name: checked.data.layout.application, signal };
    const [chosen = ''] = target.on.split('/');
    const isKnown = this.#components.state().children.has(chosen);
    const children = chosen === '' ? target.data.holders : isKnown ? [chosen] : [];
    const copies = this.#components.catalog.list(target.name, signal);
    const [{ items, problems }, ...below] = await Promise.all([
      copies,
      ...children.map((child) => this.#listAt(target, child)),
    ]);
    // Any node of a site may restore the snapshots of that site.
    const isWanted = ({ site }: ListedSnapshot) =>
      chosen === '' || (isKnown && !this.#isCluster(chosen))
        ? chosen === '' || site === ''
        : isWithin(site, target.on) || isWithin(target.on, site);
    const onlyNode = findOnlyNode(this.#components.state(), target.data);
    const merged = new Map<string, ListedSnapshot>();
    for (const one of [...items.filter(isWanted), ...below.flatMap((list) => list.items)]) {
      const first = merged.get(`${one.site} ${one.id}`) ?? one;
      const locations = [...new Set([...first.locations, ...one.locations])].sort();
      merged.set(`${one.site} ${one.id}`, {
        ...first,
        keptOn: first.keptOn ?? one.keptOn,
        dataOn: one.site === '' ? onlyNode : (first.dataOn ?? one.dataOn),
        locations,
      });
    }
    return {
      items: sortNewestFirst([...merged.values()]).slice(0, backupLimits.listedSnapshots),
      problems: [...problems, ...below.flatMap((list) => list.problems)]
        .map((problem) => problem.slice(0, limits.reasonLength))
        .slice(0, limits.errorDetails),
    };
  }

  async #listAt(target: CheckedTarget, child: string): Promise<SnapshotList> {
    try {
      const { items, problems } = await this.#call(target, child, LIST_SNAPSHOTS, { name: '' });
      const siteOf = (site: string) => (this.#isCluster(child) ? joinPath(child, site) : '');
      return {
        items: items.map((one) => ({ ...one, site: siteOf(one.site) })),
        problems: problems.map((problem) => `${child}: ${problem}`),
      };
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      return { items: [], problems: [`${child}: ${error.message}`] };
    }
  }

  /** Looks only at the names that the user may use (access/no-existence-leak). */
  #check(user: UserBackend, permission: Permission, { name, on = '' }: DataTarget): CheckedTarget {
    const allowed = listMeanings(name).filter((one) => user.may(permission, scopeOfVolume(one)));
    for (const one of allowed) {
      const data = locateData(this.#components.state(), one);
      if (data.members.length + data.holders.length > 0) return { user, name: one, on, data };
    }
    user.require(permission, scopeOfVolume(name));
    return { user, name, on, data: locateData(this.#components.state(), name) };
  }

  /** Resolves with the child, once the access is in the audit trail. */
  async #authorise(
    { data, name, on, user }: CheckedTarget,
    action: AccessVolumes['action'],
  ): Promise<string> {
    const { isOnline, state } = this.#components;
    const child = chooseHolder(state(), data, on);
    this.#requireOnline(child);
    if (action.type === 'restore' || action.type === 'copy' || action.type === 'import')
      requireUsablePlace(state(), data, child, isOnline);
    const outcome = await user.submit({ type: 'accessVolumes', name, child, action });
    if (!outcome.ok) throw refusalError(outcome.error);
    return child;
  }

  #call<Input extends DataTarget, Output>(
    { name, on, signal, user }: CheckedTarget,
    child: string,
    call: NodeCall<Input, Output>,
    input: Input,
  ): Promise<Output> {
    const { callNode } = this.#components;
    this.#requireOnline(child);
    if (!this.#isCluster(child)) return callNode(child, call, { ...input, name }, { signal });
    const below = { name: nameInCluster(name), on: on.slice(child.length + 1) };
    const headersFor = () => forwardingHeaders(user.principal);
    return callNode(child, call, { ...input, ...below }, { headersFor, signal });
  }

  #requireOnline(child: string): void {
    if (!this.#components.isOnline(child))
      throw new CodedError('unreachable', `${child} is offline`);
  }

  #isCluster(child: string): boolean {
    return this.#components.state().children.get(child)?.record.kind === 'cluster';
  }
}

function joinPath(child: string, rest: string): string {
  return rest === '' ? child : `${child}/${rest}`;
}

function isWithin(path: string, parent: string): boolean {
  return `${path}/`.startsWith(`${parent}/`);
}
