/** The subjects of audit records, such as `service/web.shop`. */

import { shortId, shortKey, shortName } from '../base/namespaces.ts';
import { scopeOfEvent, scopeOfObject } from './scopes.ts';

/**
 * Returns the namespace of an audit subject, or undefined if the subject belongs to the whole
 * orchestrator.
 */
export function namespaceOfSubject(subject: string): string | undefined {
  const key = /^object\/(.*)/s.exec(subject)?.[1];
  return (key === undefined ? scopeOfEvent({ subject }) : scopeOfObject(key))?.namespace;
}

/** The subject as users in its namespace write it. */
export function relativeSubject(subject: string): string {
  const [kind = '', ...rest] = subject.split('/');
  const shorten = SHORT_NAMES.get(kind) ?? shortName;
  return `${kind}/${shorten(rest.join('/'))}`;
}

const SHORT_NAMES = new Map([
  ['object', shortKey],
  ['instance', shortId],
  ['run', shortId],
]);
