/** Passes the orders of an upgrade to the nodes and the replicas of an orchestrator (ADR 0045). */

import { call } from '../../../adapters/tls/call.ts';
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { validate } from '../../../core/model/validation.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { withActor } from '../../../core/orchestrator/state/changes.ts';
import type { LeaderAddress } from '../../../core/raft/membership.ts';
import type { OrchestratorDriver } from '../../../drivers/orchestrator/orchestrator-driver.ts';
import { callNode } from '../../../io/node-client.ts';
import type { Clock } from '../../../ports/clock.ts';
import { type ChildDialer, dialChild } from '../../../server/orchestrator/dial-child.ts';
import type { ReplicatedGroup } from '../../../server/replica/replicated-group.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { findMachineHold } from '../../../services/maintenance/core/machine-hold.ts';
import type { ArtifactService } from '../../artifacts/node/artifact-service.ts';
import type { UpgradeRouter } from '../api/routes.ts';
import { upgradeEventOf } from '../core/events.ts';
import { ORDER_UPGRADE } from '../core/node-calls.ts';
import {
  listOrderedBlobs,
  type UpgradeOrder,
  type UpgradeReport,
  upgradeReportSchema,
} from '../core/schema.ts';
import { upgradesInProcess } from './up.ts';

export interface UpgradeServiceComponents extends ChildDialer {
  readonly clock: Clock;
  readonly group: Pick<ReplicatedGroup, 'dialUrl' | 'hasQuorum' | 'otherVoters' | 'replicaNamed'>;
  readonly core: Pick<Orchestrator, 'leads' | 'state' | 'viaOf' | 'viewContext'>;
  readonly driver: Pick<OrchestratorDriver, 'recordEvent' | 'submit'>;
  readonly artifacts: Pick<ArtifactService, 'childReads' | 'files'>;
}

type UpgradeServiceInit = Pick<NodeSettings, 'profile' | 'services' | 'software'>;

export class UpgradeService implements UpgradeRouter {
  readonly #components: UpgradeServiceComponents;
  readonly #init: UpgradeServiceInit;

  constructor(components: UpgradeServiceComponents, init: UpgradeServiceInit) {
    this.#components = components;
    this.#init = init;
  }

  async send(node: string, order: UpgradeOrder, user: UserBackend): Promise<UpgradeReport> {
    const { clock, core, driver, group } = this.#components;
    const { isNow, package: file, step, version } = order;
    if (!group.hasQuorum && group.replicaNamed(node) !== null)
      throw new CodedError('no_quorum', 'a replica keeps a new version only if it joins its group');
    const hold = isNow ? undefined : findMachineHold(core.viewContext(clock.nowMs()));
    if (hold && step === 'restart')
      return { ...(await this.#deliver(node, { ...order, step: 'report' })), hold };
    // Write the audit record before sending the order, because the node that restarts may be this
    // process.
    if (step === 'restart') {
      const details = { version, sha256: file.sha256, ...(isNow && { now: 'true' }) };
      await user.recordAction({ action: 'upgrade', subject: `node/${node}`, details });
    }
    // Both steps restart the node. The command line's own notice may have been lost.
    if (step === 'restart' || step === 'confirm') await this.expectRestart(node);
    const report = await this.#deliver(node, order);
    const event = upgradeEventOf(node, order, report);
    if (event !== null)
      driver.recordEvent({ ...event, message: withActor(event.message, user.principal.name) });
    return { ...report, hold };
  }

  /**
   * Carries out an order on this replica. Until the running version's announcement is in the
   * replicated log, this only reports the phase `starting`.
   */
  async carryOut(order: UpgradeOrder): Promise<UpgradeReport> {
    const { artifacts, core } = this.#components;
    const { profile, services, software } = this.#init;
    const upgrader = await services.get(upgradesInProcess);
    const fetch = artifacts.files.fetchPackage.bind(artifacts.files);
    const announced = core.state.replicas.get(profile.uid)?.software ?? '';
    if (announced === software) return upgrader.carryOut(order, fetch);
    return { ...(await upgrader.carryOut({ ...order, step: 'report' }, fetch)), phase: 'starting' };
  }

  async relay(name: string, order: UpgradeOrder): Promise<UpgradeReport> {
    const replica = this.#components.group.replicaNamed(name);
    if (replica === null) throw new CodedError('not_found', `replica ${name}`);
    return this.#call(replica, order);
  }

  async expectRestart(child: string): Promise<void> {
    const { core, driver, group } = this.#components;
    const outcome = await driver.submit({ type: 'expectRestart', child });
    // While the log accepts nothing, the child's instances cannot be moved either.
    if (outcome.ok || !group.hasQuorum || (outcome.error.code === 'unavailable' && core.leads))
      return;
    throw new CodedError(outcome.error.code, outcome.error.what);
  }

  allowPackage(child: string, sha256: string): void {
    this.#components.artifacts.childReads.allowPackage(child, sha256);
  }

  async #deliver(node: string, order: UpgradeOrder): Promise<UpgradeReport> {
    const { clock, core, group } = this.#components;
    if (node === this.#init.profile.name) return this.carryOut(order);
    const replica = group.replicaNamed(node);
    if (replica !== null) return this.#sendThroughAnyVoter(replica, order);
    if (core.state.children.get(node)?.record.kind !== 'node')
      throw new CodedError('not_found', `node ${node}`);
    for (const sha256 of listOrderedBlobs(order)) this.allowPackage(node, sha256);
    const dial = (child: string) => dialChild(this.#components, child);
    return callNode({ clock, dial }, node, ORDER_UPGRADE, order);
  }

  /**
   * A replica that needs an upgrade to follow the log obeys only the voters that it knew, which may
   * not include this one.
   */
  async #sendThroughAnyVoter(replica: LeaderAddress, order: UpgradeOrder): Promise<UpgradeReport> {
    try {
      return await this.#call(replica, order);
    } catch (error) {
      if (!isRefusedSender(error)) throw error;
      let problem: unknown = error;
      for (const voter of this.#components.group.otherVoters.filter(({ id }) => id !== replica.id))
        try {
          return await this.#call(voter, order, `?for=${replica.name}`);
        } catch (next) {
          if (!isRefusedSender(next)) problem = next;
        }
      throw problem;
    }
  }

  async #call(replica: LeaderAddress, order: UpgradeOrder, query = ''): Promise<UpgradeReport> {
    const { group, identity } = this.#components;
    const [url, trust] = [group.dialUrl(replica), { ...identity.replica, replica: replica.id }];
    const path = `/v1/replicas/upgrade${query}`;
    const response = await call({ url, method: 'POST', path, trust, body: order });
    const report = validate(tolerant(upgradeReportSchema), response);
    if (report.ok) return report.value;
    throw new CodedError(
      'unreachable',
      `this version does not understand the response from ${replica.name}`,
    );
  }
}

function isRefusedSender(error: unknown): boolean {
  return error instanceof CodedError && ['forbidden', 'not_a_member'].includes(error.code);
}
