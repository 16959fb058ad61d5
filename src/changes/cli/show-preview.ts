/** Prints the preview of a change, for `diff`, `apply --dry-run` and `plan`. */
import { printable, type Shell } from '../../cli/shell.ts';
import type { ChangePreview } from '../core/schema.ts';
import { describeEffects } from './describe-effects.ts';

export function showEffects({ stdout }: Shell, preview: ChangePreview): void {
  for (const line of describeEffects(preview)) stdout.write(`${printable(line)}\n`);
}

export function showHarms({ stderr }: Shell, { harms }: ChangePreview): void {
  for (const { field, message } of harms)
    stderr.write(`needs confirmation: ${printable(`${message} (${field})`)}\n`);
}
