/** What a view shows instead of its content, or above it. */
import type { ComponentChildren } from 'preact';
import type { RequestError } from '../api/error.ts';
import type { HealthCondition, HealthLevel } from '../state/health.ts';
import { HealthIcon } from './badge.tsx';

interface MessageProps {
  readonly title: string;
  /** What to do next. */
  readonly children?: ComponentChildren;
}

export function Empty({ title, children }: MessageProps) {
  return (
    <div class="empty">
      <strong>{title}</strong>
      {children && <div>{children}</div>}
    </div>
  );
}

export function Loading() {
  return (
    <div class="empty loading" role="status">
      Loading…
    </div>
  );
}

export function Notice({ health, title, children }: MessageProps & { health: HealthLevel }) {
  return (
    <div class={`notice ${health}`}>
      <HealthIcon health={health} />
      <div>
        <strong>{title}</strong>
        {children && <div>{children}</div>}
      </div>
    </div>
  );
}

interface StateNoticeProps extends HealthCondition {
  /** Begins the headline, as in `This service`. */
  readonly subject: string;
  readonly reason: string;
}

/** How a headline ends, for the states that cannot simply follow "is". */
const PREDICATES: Readonly<Record<string, string>> = {
  failed: 'has failed',
  completed: 'has completed',
  succeeded: 'has succeeded',
  'timed out': 'has timed out',
  requested: 'is waiting for a node',
  refused: 'was refused',
  'rolled back': 'was rolled back',
  progressing: 'is in progress',
  'scheduled to cluster': 'is assigned to a site',
  'scheduled to node': 'is assigned to a node',
};

/** Puts a sentence about the state above the orchestrator's reason, which is often technical. */
export function StateNotice({ health, label, reason, subject }: StateNoticeProps) {
  const predicate = PREDICATES[label] ?? `is ${label}`;
  const isAmiss = health === 'good' && label === 'running';
  const title = `${subject} ${predicate}${isAmiss ? ', but needs attention' : ''}`;
  return (
    <Notice health={isAmiss ? 'warning' : health} title={title}>
      {reason}
    </Notice>
  );
}

export function ErrorNotice({ error }: { readonly error: RequestError | null }) {
  if (error === null) return null;
  return (
    <div role="alert">
      <Notice health="bad" title={error.message}>
        {error.details.map(({ field, message }) => (
          <p key={field + message}>
            <code>{field}</code>
            {field && ': '}
            {message}
          </p>
        ))}
        {error.hint}
      </Notice>
    </div>
  );
}

/** Replaces a part of the page whose code could not be downloaded. */
export function NotLoaded() {
  return (
    <Notice health="bad" title="This part of the page cannot be loaded">
      The connection was lost, or the orchestrator was upgraded. Reload the page.
    </Notice>
  );
}
