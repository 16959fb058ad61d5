import type { Summary } from '../../model/messages/summary.ts';
import type { OrchestratorContext } from '../context.ts';
import type { ChildState } from '../state/records.ts';

/** `before` and `now` are what the child reported previously and what it reports now. */
export function noticeFullDisk(
  context: Pick<OrchestratorContext, 'addEvent'>,
  { record }: ChildState,
  before: Summary | null,
  now: Summary,
): void {
  if (now.isDiskFull === before?.isDiskFull) return;
  const disk = record.kind === 'cluster' ? 'the disk of a node' : 'the disk';
  context.addEvent({
    level: now.isDiskFull ? 'warning' : 'info',
    subject: `${record.kind}/${record.name}`,
    message: now.isDiskFull
      ? `${disk} is full: nothing new can start there`
      : `${disk} has free space again`,
  });
}
