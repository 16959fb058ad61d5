/**
 * The program of the process that runs conversion jobs. Import this module only dynamically, so
 * that the build can make it an entry of the bundle, which the process can import by its URL.
 */
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import type { ProjectSource } from '../../../services/applications/core/project-source.ts';

const PROGRAM = 'await (await import(process.argv[1])).serveJobs()';
export const NODE_ARGS = ['--input-type=module', '-e', PROGRAM, import.meta.url];

/** Speaks the protocol of `LimitedProcess`. A job without a source has the previous one. @public */
export async function serveJobs(): Promise<void> {
  const { runConversionJob } = await import('../core/conversion-job.ts');
  const respond = (value: object) => writeFileSync(3, `${JSON.stringify(value)}\n`);
  // Node would print the whole minified line, and a message could quote a secret from the project.
  process.on('uncaughtException', ({ message, stack = '' }) => {
    writeFileSync(2, stack.replace(message, ''));
    process.exit(1);
  });
  respond({});
  let source: ProjectSource | undefined;
  for await (const line of createInterface({ input: process.stdin })) {
    const job = JSON.parse(line);
    source = job.source ?? source;
    respond(runConversionJob({ ...job, source }));
  }
}
