/**
 * The topics of the uplink protocol (docs/reference/uplink.md). All of a child's topics are below
 * its name, so one rule per certificate covers them, both in the embedded broker and in Mosquitto's
 * ACL file.
 */
import { isName } from '../../core/base/ids.ts';

const ROOT = 'tendril/v1';

/**
 * Published by the child. `gone` is its last will; the child also publishes it when it closes the
 * link.
 */
export const UP_TOPICS = ['hello', 'report', 'gone'] as const;
export type UpTopic = (typeof UP_TOPICS)[number];
/** Published by the parent. `close` asks the child to begin a new session. */
export const DOWN_TOPICS = ['desired', 'stream', 'close'] as const;
export type DownTopic = (typeof DOWN_TOPICS)[number];

/**
 * Only with an external broker: whether the orchestrator is connected. This is the only retained
 * message. `_` is not a valid name of a child, so the topic belongs to no child.
 */
export const PARENT_TOPIC = `${ROOT}/_/parent`;

export function topicOf(child: string, leaf: UpTopic | DownTopic): string {
  return `${ROOT}/${child}/${leaf}`;
}

/** The topic filter for the messages of all children on `leaf`. */
export function topicOfAll(leaf: UpTopic): string {
  return `${ROOT}/+/${leaf}`;
}

/** Returns null if children may not publish on this topic. */
export function parseUpTopic(
  topic: string,
): { readonly child: string; readonly leaf: UpTopic } | null {
  const [, child, leafText] = /^tendril\/v1\/([^/]+)\/([a-z]+)$/.exec(topic) ?? [];
  const leaf = UP_TOPICS.find((known) => known === leafText);
  return child !== undefined && leaf !== undefined && isName(child) ? { child, leaf } : null;
}

const LISTEN_TO: readonly string[] = [...UP_TOPICS, ...DOWN_TOPICS, '#', '+'];

/**
 * Whether a client with this child's certificate may subscribe to `filter`. Only known filters are
 * allowed, because subscriptions take memory.
 */
export function maySubscribe(child: string, filter: string): boolean {
  return filter === PARENT_TOPIC || LISTEN_TO.some((leaf) => filter === `${ROOT}/${child}/${leaf}`);
}
