/**
 * A node's folder for its formed cluster (ADR 0025), which holds the cluster's settings, keys and
 * log. The folder is in the data directory, and removing it returns the node to its state at home.
 */
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { makeCertificateRequest } from '../../../adapters/tls/certificate-request.ts';
import { certificateFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { serverNames } from '../../../adapters/tls/server-names.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { joinResponseSchema } from '../../../core/model/messages/join.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Store } from '../../../ports/store.ts';
import {
  join as joinCluster,
  type ParentMembership,
  readMemberKey,
  writeMemberKey,
  writeParentIdentity,
} from '../../../server/membership.ts';
import { ReplicaIdentity, writeReplicaKey } from '../../../server/replica/replica-identity.ts';
import { joinAsReplica } from '../../../server/up/join.ts';
import { parseListen, portUrl } from '../../../server/up/listen.ts';
import { type Profile, readProfile, writeProfile } from '../../../server/up/profile.ts';
import type { FoundRequest } from '../core/formation.ts';
import type { ClusterPart } from '../core/node-part.ts';

export interface ClusterFolderComponents {
  readonly clock: Clock;
  /** The membership at home, whose key the cluster knows. */
  readonly home: Pick<ParentMembership, 'keyPem' | 'parentUrl' | 'request'>;
}

export class ClusterFolder {
  readonly directory: string;
  readonly store: Store;
  readonly #components: ClusterFolderComponents;
  readonly #homeProfile: Profile;

  /** `directory`: the data directory of the node. */
  constructor(components: ClusterFolderComponents, directory: string, homeProfile: Profile) {
    this.directory = join(directory, 'cluster');
    this.store = new FileStore(join(this.directory, 'documents'));
    this.#components = components;
    this.#homeProfile = homeProfile;
  }

  /**
   * Founds or joins the cluster, unless the node has already done so, and returns the node's
   * settings in that cluster. Rejects with a CodedError.
   */
  async enter(part: ClusterPart): Promise<Profile> {
    const { formation, kind, member } = part;
    const stored = await readProfile(this.store);
    const isMember = stored?.formation === formation.firstNumber && stored.name === member.name;
    if (!isMember) await this.leave();
    const present = isMember ? this.#updateProfile(stored, part) : this.#newProfile(part);
    const entered =
      isMember && hasEntered(stored, part)
        ? present
        : await this.#join(part, { ...present, orchestrates: kind !== 'worker' });
    if (!isEqual(entered, stored)) await writeProfile(this.store, entered);
    return entered;
  }

  #updateProfile(stored: Profile, part: ClusterPart): Profile {
    const { orchestrates, parent } = stored;
    // A worker's parent is the cluster, whereas an orchestrator's parent is the home.
    const isWorker = part.kind === 'worker' && !orchestrates && parent !== null;
    return {
      ...stored,
      labels: this.#labelsOf(part),
      parent: isWorker ? { ...parent, url: part.meetingPoint.url } : parent,
    };
  }

  #labelsOf({ member }: ClusterPart): Profile['labels'] {
    return { ...this.#homeProfile.labels, ...member.labels };
  }

  /** Deletes all that belongs to the cluster. */
  async leave(): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
  }

  #newProfile(part: ClusterPart): Profile {
    const { formation, kind, member } = part;
    const { group: _, ...settings } = this.#homeProfile;
    return {
      ...settings,
      uid: randomBytes(8).toString('hex'),
      name: member.name,
      orchestratorName: formation.cluster,
      formation: formation.firstNumber,
      orchestrates: kind !== 'worker',
      works: true,
      parent: null,
      leadership: formation.leadership,
      labels: this.#labelsOf(part),
    };
  }

  async #join(part: ClusterPart, profile: Profile): Promise<Profile> {
    const { clock, home } = this.#components;
    const { keyPem } = home;
    if (part.kind === 'founder') return this.#found(part, profile);
    const { caFingerprint, url } = part.meetingPoint;
    if (part.kind === 'voter') {
      // A worker that becomes a voter had the cluster as its parent. The other voters tell it where
      // the home of the cluster is.
      const ofVoter = { ...profile, parent: null };
      // A retry after a lost response must use the same id.
      await writeProfile(this.store, ofVoter);
      await writeReplicaKey(this.store, keyPem);
      const components = { store: this.store, clock };
      return joinAsReplica(components, ofVoter, { url, token: '', caFingerprint, role: 'voter' });
    }
    await writeMemberKey(this.store, keyPem);
    const { name } = profile;
    const request = { url, token: '', caFingerprint, name, nowMs: clock.nowMs() };
    return { ...profile, parent: await joinCluster(this.store, { ...request, kind: 'node' }) };
  }

  /**
   * Creates the cluster's own CA, and its own key for connecting to its home. A retry after a lost
   * response reuses both.
   */
  async #found(
    { formation }: Extract<ClusterPart, { kind: 'founder' }>,
    profile: Profile,
  ): Promise<Profile> {
    const { clock, home } = this.#components;
    await writeProfile(this.store, profile);
    await writeReplicaKey(this.store, home.keyPem);
    const keyPem = await readMemberKey(this.store);
    const { caPem } = await ReplicaIdentity.open(
      this.store,
      {
        id: profile.uid,
        name: profile.name,
        serverNames: serverNames(profile.advertise),
        lifetimeMs: undefined,
      },
      clock.nowMs(),
    );
    const { cluster, firstNumber } = formation;
    const request: FoundRequest = {
      number: firstNumber,
      url: portUrl(profile, parseListen(profile.listen).port),
      caFingerprint: certificateFingerprint(caPem),
      csrPem: makeCertificateRequest(keyPem, cluster),
    };
    const answer = joinResponseSchema.parse(
      await home.request('POST', '/v1/formation/found', request),
    );
    const { broker, certificatePem, orchestratorName } = answer;
    const parent = { url: home.parentUrl(), name: orchestratorName };
    await writeParentIdentity(this.store, {
      ...parent,
      keyPem,
      certificatePem,
      caPem: answer.caPem,
      ...(broker === undefined ? {} : { broker }),
    });
    return (await readProfile(this.store)) ?? profile;
  }
}

/**
 * A node may have stopped before the cluster knew it, and a founder before its home knew the
 * cluster. A worker may become a voter.
 */
function hasEntered({ group, orchestrates, parent }: Profile, { kind }: ClusterPart): boolean {
  if (kind === 'founder') return parent !== null;
  return (parent !== null || group !== undefined) && (kind === 'worker' || orchestrates);
}
