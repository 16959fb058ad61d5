/** The requests about applications (ADR 0072). */
import type { Labels } from './labels.ts';
import type { ResourceRequest, ServiceRequest } from './requests.ts';

/** Applies one member. It has its final name, its application's label, and no plain secret. */
export type MemberRequest = ServiceRequest | ResourceRequest;

export interface ApplyApplication {
  readonly type: 'applyApplication';
  readonly name: string;
  readonly labels: Labels;
  readonly isSpread: boolean;
  readonly members: readonly MemberRequest[];
}

export type ApplicationRequest =
  /** Applies all members or none, and removes the members that are no longer listed. */
  | ApplyApplication
  /** Returns to version `to`, or by default to the last version that worked. */
  | {
      readonly type: 'rollbackApplication';
      readonly name: string;
      readonly to?: number | undefined;
    }
  /** Deletes all members. Volumes stay. */
  | { readonly type: 'deleteApplication'; readonly name: string }
  /** These do to every service of the application what the request for one service does. */
  | { readonly type: 'restartApplication'; readonly name: string }
  | { readonly type: 'stopApplication'; readonly name: string }
  | { readonly type: 'startApplication'; readonly name: string };
