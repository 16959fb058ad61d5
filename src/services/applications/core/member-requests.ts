/** The ordinary requests of which the request for an application consists. */
import type { MemberRequest } from '../../../core/model/application-requests.ts';
import type {
  ClientRequest,
  ResourceRequest,
  ServiceRequest,
} from '../../../core/model/requests.ts';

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
