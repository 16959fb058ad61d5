/** Runs the programs with which a box sets up its mirror and its addresses. */
import { execFile } from 'node:child_process';
import { ENV } from '../../../../adapters/shared/networks/network-programs.ts';
import { CodedError, withoutTitle } from '../../../../core/model/errors.ts';

/** Resolves with the output. There is no time limit, because copying data can take hours. */
export function run(program: string, ...words: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(program, words, { env: ENV, cwd: '/' }, (error, output, errors) => {
      if (!error) return resolve(output.trim());
      const problem = errors.trim().split('\n').slice(0, 2).join('; ') || `exit code ${error.code}`;
      reject(new CodedError('unavailable', `${program} has failed: ${problem}`, [], error));
    });
  });
}

export function succeeds(program: string, ...words: string[]): Promise<boolean> {
  return run(program, ...words).then(
    () => true,
    () => false,
  );
}

export function problemOf(error: unknown): string {
  if (error instanceof CodedError) return withoutTitle(error.code, error.message);
  return error instanceof Error ? error.message : String(error);
}
