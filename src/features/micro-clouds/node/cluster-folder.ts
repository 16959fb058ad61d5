/**
 * A node's folder for its formed cluster (ADR 0048), which holds the cluster's settings, keys and
 * log. The folder is in the data directory, and removing it returns the node to its state at home.
 */
import { isEqual } from '../../../core/base/equal.ts';
import type { ClusterPart } from '../core/node-part.ts';

/** The subset of a node's profile that determines its role in its cluster. */
export interface MemberProfile {
  readonly name: string;
  /** The cluster's first formation number. */
  readonly formation?: number | undefined;
  readonly orchestrates: boolean;
  /** A worker's parent is the cluster, whereas an orchestrator's parent is the home. */
  readonly parent: { readonly url: string } | null;
  /** Set once the node has joined as a voter. */
  readonly group?: object | undefined;
  readonly labels: Readonly<Record<string, string>>;
}

export type JoiningPart = Exclude<ClusterPart, { kind: 'founder' }>;

/**
 * The I/O of a cluster folder. Founding and joining may be repeated. They store the node's keys and
 * certificates, and return the profile with its `parent` or `group`.
 */
export interface ClusterFiles<Profile extends MemberProfile> {
  /** Creates a profile for the cluster from the node's settings at home, with a new uid. */
  newProfile(): Profile;
  readProfile(): Promise<Profile | null>;
  writeProfile(profile: Profile): Promise<void>;
  /** Deletes the whole folder. */
  remove(): Promise<void>;
  found(profile: Profile, part: ClusterPart): Promise<Profile>;
  joinAsVoter(profile: Profile, part: JoiningPart): Promise<Profile>;
  joinAsWorker(profile: Profile, part: JoiningPart): Promise<Profile>;
}

export class ClusterFolder<Profile extends MemberProfile> {
  readonly #files: ClusterFiles<Profile>;
  readonly #homeLabels: MemberProfile['labels'];

  constructor(files: ClusterFiles<Profile>, homeLabels: MemberProfile['labels']) {
    this.#files = files;
    this.#homeLabels = homeLabels;
  }

  /**
   * Founds or joins the cluster, unless the node has already done so, and returns the node's
   * settings in that cluster. Rejects with a CodedError.
   */
  async enter(part: ClusterPart): Promise<Profile> {
    const { formation, kind, member } = part;
    const stored = await this.#files.readProfile();
    const isMember = stored?.formation === formation.firstNumber && stored.name === member.name;
    if (!isMember) await this.leave();
    const present = isMember ? this.#updateProfile(stored, part) : this.#newProfile(part);
    const entered =
      isMember && hasEntered(stored, part)
        ? present
        : await this.#join(part, { ...present, orchestrates: kind !== 'worker' }, isMember);
    if (!isEqual(entered, stored)) await this.#files.writeProfile(entered);
    return entered;
  }

  #updateProfile(stored: Profile, part: ClusterPart): Profile {
    const { orchestrates, parent } = stored;
    const isWorker = part.kind === 'worker' && !orchestrates && parent !== null;
    return {
      ...stored,
      labels: this.#labelsOf(part),
      parent: isWorker ? { ...parent, url: part.meetingPoint.url } : parent,
    };
  }

  #labelsOf({ member }: ClusterPart): MemberProfile['labels'] {
    return { ...this.#homeLabels, ...member.labels };
  }

  /** Deletes all of the node's files for the cluster. */
  async leave(): Promise<void> {
    await this.#files.remove();
  }

  #newProfile(part: ClusterPart): Profile {
    const { formation, kind, member } = part;
    return {
      ...this.#files.newProfile(),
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

  async #join(part: ClusterPart, profile: Profile, isStored: boolean): Promise<Profile> {
    if (part.kind === 'founder') {
      await this.#files.writeProfile(profile);
      return this.#files.found(profile, part);
    }
    if (part.kind === 'worker') return this.#files.joinAsWorker(profile, part);
    // Clear the parent, because a worker that becomes a voter still has the cluster as its parent.
    // The other voters will tell it the address of the cluster's home.
    const ofVoter = { ...profile, parent: null };
    // A retry after a lost response must use the same id. A worker's profile already has the id,
    // and stays as it is until the node has joined, so that the worker can restart offline.
    if (!isStored) await this.#files.writeProfile(ofVoter);
    return this.#files.joinAsVoter(ofVoter, part);
  }
}

/**
 * Whether the node has finished founding or joining the cluster in this role. A stored profile is
 * not proof of that, because the node may have stopped halfway, or may be a worker that is becoming
 * a voter.
 */
function hasEntered(
  { group, orchestrates, parent }: MemberProfile,
  { kind }: ClusterPart,
): boolean {
  if (kind === 'founder') return parent !== null;
  return (parent !== null || group !== undefined) && (kind === 'worker' || orchestrates);
}
