/** The requests about applications, and the ordinary requests that one of them consists of. */
import type { Labels } from '../../../core/model/labels.ts';
import type {
  ClientRequest,
  ResourceRequest,
  ServiceRequest,
} from '../../../core/model/requests.ts';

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

/**
 * Returns the members of an application, or else the request itself. Code that checks services or
 * resources goes through this, so that an application cannot bypass the check.
 */
export function partsOf(request: ClientRequest): readonly ClientRequest[] {
  return request.type === 'applyApplication' ? request.members : [request];
}

export function kindOfMember(member: MemberRequest): string {
  return member.type === 'applyService' ? 'Service' : member.kind;
}

/** Identifies a member within its application, as in `Config/shop-settings`. */
export function idOfMember(member: MemberRequest): string {
  return `${kindOfMember(member)}/${member.name}`;
}

/** Names a member in messages, as in `config shop-settings`. */
export function describeMember(member: MemberRequest): string {
  return `${kindOfMember(member).toLowerCase()} ${member.name}`;
}

export function isServiceMember(member: MemberRequest): member is ServiceRequest {
  return member.type === 'applyService';
}

export function isResourceMember(member: MemberRequest): member is ResourceRequest {
  return member.type === 'applyResource';
}
