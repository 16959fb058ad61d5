/** Health as a shape, a colour and a word, so that colour is never the only sign. */
import type { HealthCondition, HealthLevel } from '../state/health.ts';

/** The SVG shape for each health level, with coordinates from -6 to 6. */
export const HEALTH_SHAPES: Readonly<Record<HealthLevel, string>> = {
  good: 'M-4.5 0a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0',
  busy: 'M-5 0a5 5 0 1 0 10 0a5 5 0 1 0-10 0M0-3.5a3.5 3.5 0 0 0 0 7z',
  idle: 'M-4.5 0a4.5 4.5 0 1 0 9 0a4.5 4.5 0 1 0-9 0M-3 0a3 3 0 1 0 6 0a3 3 0 1 0-6 0',
  warning: 'M0-5.5L6 5H-6z',
  bad: 'M0-6L6 0L0 6L-6 0z',
};

interface HealthIconProps {
  readonly health: HealthLevel;
  /** The state for screen readers, if no word stands beside the icon. */
  readonly label?: string;
}

export function HealthIcon({ health, label }: HealthIconProps) {
  return (
    <svg
      class={`health-icon ${health}`}
      viewBox="-6 -6 12 12"
      role="img"
      aria-label={label}
      aria-hidden={!label}
    >
      <path d={HEALTH_SHAPES[health]} />
    </svg>
  );
}

export function Badge({ health, label }: HealthCondition) {
  return (
    <span class="badge">
      <HealthIcon health={health} />
      {label}
    </span>
  );
}
