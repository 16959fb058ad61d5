/** The files of a `ClusterFolder` in the data directory, and the requests that obtain them. */
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { makeCertificateRequest } from '../../../adapters/tls/certificate-request.ts';
import { certificateFingerprint, keyFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { serverNames } from '../../../adapters/tls/server-names.ts';
import { joinResponseSchema } from '../../../core/model/messages/join.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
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
import type { ClusterFiles, JoiningPart } from './cluster-folder.ts';
import { logMessage } from './message-log.ts';

export interface ClusterDirectoryComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * The node's membership at its home. The cluster recognises the node by this membership's key.
   */
  readonly home: Pick<ParentMembership, 'identity' | 'parentUrl' | 'request'>;
}

export class ClusterDirectory implements ClusterFiles<Profile> {
  readonly directory: string;
  readonly store: Store;
  readonly #components: ClusterDirectoryComponents;
  readonly #homeProfile: Profile;

  /** `directory` is the node's data directory. */
  constructor(components: ClusterDirectoryComponents, directory: string, homeProfile: Profile) {
    this.directory = join(directory, 'cluster');
    this.store = new FileStore(join(this.directory, 'documents'));
    this.#components = components;
    this.#homeProfile = homeProfile;
  }

  newProfile(): Profile {
    const { group: _, ...settings } = this.#homeProfile;
    return { ...settings, uid: randomBytes(8).toString('hex') };
  }

  readProfile(): Promise<Profile | null> {
    return readProfile(this.store);
  }

  writeProfile(profile: Profile): Promise<void> {
    return writeProfile(this.store, profile);
  }

  async remove(): Promise<void> {
    await rm(this.directory, { recursive: true, force: true });
  }

  async joinAsWorker(profile: Profile, part: JoiningPart): Promise<Profile> {
    const { clock, home, logger } = this.#components;
    const { caFingerprint, url } = part.meetingPoint;
    logMessage(logger, { type: 'join', node: part.member.node, formation: part.formation });
    await writeMemberKey(this.store, home.identity.keyPem);
    const request = { url, token: '', caFingerprint, name: profile.name, clock };
    return { ...profile, parent: await joinCluster(this.store, { ...request, kind: 'node' }) };
  }

  async joinAsVoter(profile: Profile, part: JoiningPart): Promise<Profile> {
    const { clock, home, logger } = this.#components;
    const { caFingerprint, url } = part.meetingPoint;
    logMessage(logger, { type: 'join', node: part.member.node, formation: part.formation });
    await writeReplicaKey(this.store, home.identity.keyPem);
    const components = { store: this.store, clock };
    return joinAsReplica(components, profile, { url, token: '', caFingerprint, role: 'voter' });
  }

  /**
   * Creates the cluster's own CA, and its own key for connecting to its home. A retry after a lost
   * response reuses both.
   */
  async found(profile: Profile, { formation, member }: ClusterPart): Promise<Profile> {
    const { clock, home, logger } = this.#components;
    await writeReplicaKey(this.store, home.identity.keyPem);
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
    const key = keyFingerprint(keyPem);
    logMessage(logger, { type: 'founded', node: member.node, key, formation });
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
