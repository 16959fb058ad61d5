/** The requests about applications (ADR 0022). */
import type { Labels } from './labels.ts';
import type { ResourceRequest, ServiceRequest } from './requests.ts';
import type { SitePatches } from './spec/site-table-schema.ts';

/** Applies one member. It has its final name, its application's label, and no plain secret. */
export type MemberRequest = ServiceRequest | ResourceRequest;

export interface ApplyApplication {
  readonly type: 'applyApplication';
  readonly name: string;
  readonly labels: Labels;
  readonly isSpread: boolean;
  readonly members: readonly MemberRequest[];
  /** Set for a per-site project. Each service then has `sitePatches`. */
  readonly project?: StoredProject | undefined;
  readonly commit?: GitCommit | undefined;
}

export interface GitCommit {
  readonly id: string;
  /** As the commit states it. Git does not verify authors. */
  readonly author: string;
  readonly subject: string;
}

/** A release by its number, the beginning of its commit, or a time at which it was in force. */
export type ReleaseChoice = number | { readonly commit: string } | { readonly atMs: number };

/** The source of a per-site project, as a version of its application stores it. */
export interface StoredProject {
  /** The source and the keys of its secret as JSON, sealed with the key of the voters. */
  readonly text: string;
  /** A keyed digest of the same JSON. */
  readonly digest: string;
  readonly labels: Labels;
  /** The host permissions that the author of the version had in the application's namespace. */
  readonly hostPermissions: readonly string[];
  /** For each converted site, by its path: the `SiteConditions.digestOf` at that time. */
  readonly converted: Readonly<Record<string, string>>;
}

/** One release of a per-site project, converted for some sites. */
export interface ReleaseConversion {
  /** These two identify the version that was converted. */
  readonly version: number;
  readonly createdAtMs: number;
  readonly converted: StoredProject['converted'];
  /** By the name of the service. */
  readonly patches: Readonly<Record<string, SitePatches>>;
}

/** The leader's conversions of a per-site project for the sites whose values have changed. */
export interface StoreSitePatches extends ReleaseConversion {
  readonly type: 'storeSitePatches';
  readonly name: string;
  /** For the releases that sites run instead of the current one. */
  readonly earlier?: readonly ReleaseConversion[] | undefined;
}

export type ApplicationRequest =
  /** Applies all members or none, and removes the members that are no longer listed. */
  | ApplyApplication
  | StoreSitePatches
  /** Returns to version `to`, or by default to the last version that worked. */
  | {
      readonly type: 'rollbackApplication';
      readonly name: string;
      readonly to?: ReleaseChoice | undefined;
    }
  /** Deletes all members. Volumes stay. */
  | { readonly type: 'deleteApplication'; readonly name: string }
  /** These do to every service of the application what the request for one service does. */
  | { readonly type: 'restartApplication'; readonly name: string }
  | { readonly type: 'stopApplication'; readonly name: string }
  | { readonly type: 'startApplication'; readonly name: string };
