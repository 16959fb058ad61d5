/** The messages between the leader and the process that applies one commit, as JSON lines. */
import type { GitCommit } from '../../../core/model/application-requests.ts';
import type { GitSourceSpec } from './schema.ts';

/** The leader's first message. */
export interface ApplyJob extends Pick<GitSourceSpec, 'compose' | 'files'> {
  readonly name: string;
  readonly folder: string;
  readonly commit: GitCommit;
  readonly digestKey: string;
  /** An application with this digest is not applied again. */
  readonly knownDigest: string | undefined;
}

export type ApplyMessage =
  /** A string as the body is binary data in base64. The leader sends back the API's response. */
  | {
      readonly type: 'request';
      readonly method: string;
      readonly path: string;
      readonly body: unknown;
    }
  | { readonly type: 'finished'; readonly digest: string }
  | { readonly type: 'failed'; readonly reason: string };
