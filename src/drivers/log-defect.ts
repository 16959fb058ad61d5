import type { Logger } from '../ports/logger.ts';

/**
 * Logs an error that no port declares, which means a bug. `where` names the action during which it
 * occurred.
 */
export function logDefect(logger: Logger, error: unknown, where: string): void {
  const problem = error instanceof Error ? (error.stack ?? error.message) : String(error);
  logger.error({ where, problem }, 'defect');
}
