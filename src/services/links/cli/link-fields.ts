/** What `describe` shows about the link of a site or a node. */
import { formatTime } from '../../../cli/output/age.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import { type Field, formatFields, section } from '../../../cli/output/fields.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { describeLink } from '../../../core/model/messages/link-settings.ts';
import { TRAFFIC_PURPOSES, totalBytes } from '../../../core/model/views/link-traffic.ts';
import type { ChildView } from '../../../core/model/views/views.ts';

export function linkSection(child: ChildView): string {
  const { heartbeatMs, reportIntervalMs, traffic } = child;
  const fields: Field[] = [['Type', describeLink(child)]];
  const intervalMs = heartbeatMs ?? reportIntervalMs;
  const origin = intervalMs === reportIntervalMs ? ', set with report-interval' : '';
  if (intervalMs) fields.push(['Heartbeat', `every ${formatDuration(intervalMs)}${origin}`]);
  if (traffic) {
    const total = `${readableBytes(totalBytes(traffic))} since ${formatTime(traffic.sinceMs)}`;
    const parts = TRAFFIC_PURPOSES.flatMap((purpose) => {
      const bytes = traffic.bytes[purpose];
      return bytes ? `${readableBytes(bytes)} ${purpose}` : [];
    });
    fields.push(['Traffic', [total, ...parts].join('\n')]);
  }
  return section('Link', formatFields(fields));
}
