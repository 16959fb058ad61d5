/** A share of a whole, as a bar and as text. */
import type { ComponentChildren } from 'preact';

const HIGH = 0.9;

interface MeterProps {
  /** From 0 to 1. */
  readonly ratio: number;
  /** Marks a progress bar, for which being full is the goal rather than a warning. */
  readonly isProgress?: boolean;
  /** The text beside the bar. Defaults to the percentage. */
  readonly children?: ComponentChildren;
}

export function Meter({ ratio, isProgress, children }: MeterProps) {
  const percent = `${Math.round(Math.min(Math.max(ratio || 0, 0), 1) * 100)}%`;
  return (
    <span class="meter">
      <span class={ratio >= HIGH && !isProgress ? 'meter-bar high' : 'meter-bar'}>
        <span style={{ width: percent }} />
      </span>
      {children ?? percent}
    </span>
  );
}
