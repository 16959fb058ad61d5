/** The SHA-256 implementation that the core uses to hash decision records. */
import { hash } from 'node:crypto';

export function sha256(text: string): string {
  return hash('sha256', text, 'hex');
}
