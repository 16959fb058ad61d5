/** What Git sources add to `describe` and `delete`. */
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { eventSection } from '../../../cli/describe.ts';
import type { ResourceHooks } from '../../../cli/feature.ts';
import { type Field, formatFields } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { LINE_WIDTH, wrapText } from '../../../cli/output/wrap-text.ts';
import { formatDuration } from '../../../core/base/duration.ts';
import { formatLabels } from '../../../core/kinds/kind.ts';
import { describeCommit } from '../../../core/model/rollouts/commit.ts';
import { gitSourceKind } from '../core/kind.ts';
import type { GitSourceView } from '../core/schema.ts';

export const hooks: ResourceHooks = {
  async describe(client, name, context) {
    const [view, events] = await Promise.all([readSource(client, name), client.events()]);
    const { commit, drift, reason, spec, state, token } = view;
    const expiry = token?.expiresAtMs
      ? `${new Date(token.expiresAtMs).toISOString()}, or until `
      : '';
    const wrap = (text: string) => wrapText(text, LINE_WIDTH - 'Repository:  '.length).join('\n');
    const fields: Field[] = [
      ['Name', name],
      ['State', context.paint[toneOf(state)](state)],
      ['Reason', wrap(reason)],
      ['Drift', drift === reason ? '' : wrap(drift)],
      ['Labels', formatLabels(view.labels)],
      ['Repository', spec.repository],
      ['Ref', spec.ref],
      ['Path', spec.path],
      ['Commit', commit ? wrap(describeCommit(commit)) : 'none applied yet'],
      ['Version', String(view.version ?? '')],
      ['User', spec.user],
      ['Runs until', token ? wrap(`${expiry}token ${token.id} is revoked`) : ''],
      ['Interval', formatDuration(spec.interval)],
      ['On drift', spec.drift],
      ['Webhook', spec.webhookSecret ? `/v1/gitsources/${name}/webhook` : ''],
    ];
    return (
      formatFields(fields.filter(([, value]) => value !== '')) +
      eventSection(events, new Set([`gitsource/${name}`]), context)
    );
  },

  async aroundDelete(_client, _name, _options, remove) {
    await remove();
    return 'its application stays';
  },
};

export async function readSource(client: ApiClient, name: string): Promise<GitSourceView> {
  // The cast is safe, because the client has parsed the response with the kind's schema.
  return (await client.resource(gitSourceKind, name)) as GitSourceView;
}
