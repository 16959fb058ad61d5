/** One sync of one source: polls its ref, and applies the commit if that is needed. */
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { InternalRequest } from '../../../api/internal-requests.ts';
import { applyResponseSchema } from '../../../api/schemas.ts';
import { sleep } from '../../../async/sleep.ts';
import { must } from '../../../core/base/assert.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { shortName } from '../../../core/base/namespaces.ts';
import type { GitCommit } from '../../../core/model/application-requests.ts';
import { extensible } from '../../../core/model/compatibility.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { parseCommit, SHOW_COMMIT, shortCommitId } from '../../../core/model/rollouts/commit.ts';
import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import { explainLostAuthority } from '../core/authority.ts';
import { shouldRevert } from '../core/drift.ts';
import { gitLimits } from '../core/limits.ts';
import { type AppliedCommit, findSource, type GitSource, type SyncOutcome } from '../core/state.ts';
import { applyInProcess } from './apply-process.ts';
import { exportFolder } from './export-folder.ts';
import { GitRemote, type RemoteRef } from './git-remote.ts';
import { openSecret } from './open-secret.ts';
import { runGit } from './run-git.ts';
import { SourceError } from './source-error.ts';
import type { SyncOrder } from './sync-scheduler.ts';

type SyncComponents = Pick<ReplicaFeatureComponents, 'clock' | 'core' | 'identity' | 'requestAs'>;

const OK = 200;
const RATE_LIMITED = 429;
const RATE_LIMIT_WAIT_MS = 1_000;

export class SourceSync {
  readonly #components: SyncComponents;
  readonly #order: SyncOrder;
  readonly #source: GitSource;
  readonly #folder: string;
  readonly #timeout = new AbortController();
  readonly #signal: AbortSignal;
  #result: Pick<AppliedCommit, 'applicationCreatedAtMs' | 'version'> | undefined;

  /** `directory` is for temporary files. */
  constructor(components: SyncComponents, order: SyncOrder, directory: string) {
    this.#components = components;
    this.#order = order;
    this.#source = order.source;
    this.#folder = join(directory, order.source.name);
    this.#signal = AbortSignal.any([order.signal, this.#timeout.signal]);
  }

  /** Never rejects. Resolves to null if the ref still has the commit that the order skips. */
  async run(): Promise<SyncOutcome | null> {
    const { applied, revision } = this.#source;
    let commitId: string | undefined;
    try {
      this.#checkAuthority();
      const remote = this.#createRemote();
      const ref = await this.#within(gitLimits.gitPollMs, remote.resolveRef(this.#signal));
      commitId = ref.commitId;
      this.#requireSameRef(ref);
      const isKnown = applied?.commit.id === commitId && applied.revision === revision;
      if (isKnown && !this.#mustApply()) return {};
      if (commitId === this.#order.skippedCommitId) return null;
      return { applied: await this.#within(gitLimits.gitSyncMs, this.#syncCommit(remote, ref)) };
    } catch (error) {
      const cause = error instanceof Error ? error.message : String(error);
      const place = commitId ? ` (commit ${shortCommitId(commitId)})` : '';
      return { problem: { reason: reportedReason(cause) + place, commitId } };
    }
  }

  #mustApply(): boolean {
    return this.#order.isForced || shouldRevert(this.#components.core.state, this.#source);
  }

  #checkAuthority(): void {
    const { state } = this.#components.core;
    const { name, revision } = this.#source;
    if (findSource(state, name)?.revision !== revision)
      throw new SourceError('the source has changed');
    const lost = explainLostAuthority(state, this.#source, this.#components.clock.nowMs());
    if (lost) throw new SourceError(lost);
  }

  /** An unprotected tag must not take over from a deleted branch, nor a branch from a tag. */
  #requireSameRef({ name }: RemoteRef): void {
    const { applied, spec } = this.#source;
    const { fullRef, ref, repository } = applied?.origin ?? {};
    if (repository === spec.repository && ref === spec.ref && fullRef !== name)
      throw new SourceError(`${fullRef} was deleted; to follow ${name}, put that name in spec.ref`);
  }

  #createRemote(): GitRemote {
    const { spec } = this.#source;
    const login = openSecret(this.#components, spec.credentials);
    if (spec.credentials && !login)
      throw new SourceError(`the secret ${spec.credentials} does not exist`);
    return new GitRemote(spec, login);
  }

  #within<T>(limitMs: number, work: Promise<T>): Promise<T> {
    const reason = `the repository could not be read within ${formatDuration(limitMs)}`;
    const abort = () => this.#timeout.abort(new SourceError(reason));
    return work.finally(this.#components.clock.startTimer(limitMs, abort));
  }

  #gitIn(name: string) {
    return { environment: { GIT_DIR: join(this.#folder, name) }, signal: this.#signal };
  }

  async #syncCommit(remote: GitRemote, ref: RemoteRef): Promise<AppliedCommit> {
    const { applied, name, revision, spec } = this.#source;
    const git = this.#gitIn('head.git');
    const origin = { repository: spec.repository, ref: spec.ref, fullRef: ref.name };
    // A Compose project without a name is named after its folder.
    const folder = join(this.#folder, shortName(name));
    try {
      await mkdir(this.#folder, { recursive: true, mode: 0o700 });
      await remote.fetch(ref, git.environment.GIT_DIR, ['--depth=1'], this.#signal);
      const commit = parseCommit(
        String(await runGit([...SHOW_COMMIT, 'FETCH_HEAD^{commit}'], git)),
      );
      // Otherwise no poll would recognise the applied commit, and each would fetch it again.
      if (commit.id !== ref.commitId)
        throw new SourceError(`the hash is not that of a commit, but leads to ${commit.id}`);
      if (applied?.origin.repository === spec.repository && applied.origin.fullRef === ref.name)
        await this.#requireAncestor(remote, ref, applied.commit.id);
      await exportFolder(git, commit.id, spec.path, folder);
      const digest = await this.#apply(commit, folder);
      const result = must(this.#result ?? applied, 'a version of the application');
      return { ...result, commit, origin, revision, digest };
    } finally {
      await rm(this.#folder, { recursive: true, force: true });
    }
  }

  /** A force-push can bring back an old release by accident, so a person has to accept it. */
  async #requireAncestor(remote: GitRemote, ref: RemoteRef, ancestor: string): Promise<void> {
    // Tags such as `production` are meant to be moved anywhere.
    if (ref.name.startsWith('refs/tags/')) return;
    if (ref.commitId === ancestor || this.#order.acceptedCommitIds.includes(ref.commitId)) return;
    const raw = await runGit(['cat-file', 'commit', ref.commitId], this.#gitIn('head.git'));
    if (String(raw).split('\n\n', 1)[0]?.includes(`\nparent ${ancestor}\n`)) return;
    // A server without filters sends the files of each commit too, so start with a few.
    for (const depth of [gitLimits.gitHistoryCommits / 50, gitLimits.gitHistoryCommits]) {
      const git = this.#gitIn('history.git');
      await rm(git.environment.GIT_DIR, { recursive: true, force: true });
      await remote.fetch(
        ref,
        git.environment.GIT_DIR,
        [`--depth=${depth}`, '--filter=tree:0'],
        this.#signal,
      );
      if ((await runGit(['rev-list', ref.commitId], git)).includes(ancestor)) return;
    }
    throw new SourceError(
      `the branch was force-pushed, and no longer contains ${shortCommitId(ancestor)}; accept it with tendril git sync ${this.#source.name} --accept ${ref.commitId}`,
    );
  }

  #apply(commit: GitCommit, folder: string): Promise<string> {
    const { core, identity } = this.#components;
    const {
      applied,
      name,
      spec: { compose, files },
    } = this.#source;
    const digestKey = identity.cipher?.digest(`gitsource ${name}`);
    if (!digestKey) throw new SourceError('the leader does not have the key for secrets yet');
    const knownDigest = this.#mustApply() ? undefined : applied?.digest;
    const isRevert = !this.#order.isForced && shouldRevert(core.state, this.#source);
    const send = (request: InternalRequest) => {
      // An operator may roll back while the files are being read (git/rollback-holds).
      if (isRevert && !this.#mustApply())
        throw new SourceError('the application has changed during the sync');
      return this.#send(request);
    };
    return applyInProcess(
      { name, folder, commit, compose, files, digestKey, knownDigest },
      send,
      this.#signal,
    );
  }

  async #send(request: InternalRequest) {
    const { clock, requestAs } = this.#components;
    const { spec } = this.#source;
    for (; ; await sleep(clock, RATE_LIMIT_WAIT_MS, this.#signal)) {
      this.#signal.throwIfAborted();
      this.#checkAuthority();
      const response = await requestAs(spec.user, request);
      if (response.status === RATE_LIMITED) continue;
      if (request.path === '/v1/apply' && response.status === OK) {
        // The state may already have a later version, which is drift.
        const own = extensible(applyResponseSchema).parse(JSON.parse(response.text)).items[0]
          ?.application;
        this.#result = own && { applicationCreatedAtMs: own.createdAtMs, version: own.version };
      }
      return response;
    }
  }
}
