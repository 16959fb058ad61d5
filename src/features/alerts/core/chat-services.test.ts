import { expect, test } from 'vitest';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { AlertTable, queueProblem } from './alerts.ts';
import { alertKind } from './kind.ts';
import { alertSpecSchema } from './schema.ts';

const READABLE = { seal: String, open: String, digest: String };
const TEAMS = 'https://a1.2d.environment.api.powerplatform.com:443/powerautomate/x?sig=y';
const DISCORD = 'https://discord.com/api/webhooks/1/x';
const GOOGLE_CHAT = 'https://chat.googleapis.com/v1/spaces/x/messages?key=y';
const RELAY = 'https://relay.example/x';

/** The calls that deliver one alert for each reason. They are effects, so nothing is sent. */
function callsFor(spec: object, reasons: readonly string[]) {
  const root = new TestOrchestrator();
  const parsed = alertSpecSchema.parse({ metric: 'health', ...spec });
  const sealed = alertKind.seal?.({ name: 'hook', labels: {}, spec: parsed }, READABLE);
  root.request(alertKind.applyRequest(must(sealed, 'a sealed alert')));
  const record = must(root.core.state.part(AlertTable).records.get('hook'), 'a record');
  for (const [index, reason] of reasons.entries()) {
    const name = `pos-${index}`;
    const problem = {
      id: `ServiceDown:${name}`,
      type: 'ServiceDown',
      severity: 'critical',
      kind: 'service',
      name,
      declaredAt: 'here',
      namespace: 'default',
      summary: `${name} is failing`,
      reason,
      sinceMs: 0,
    } as const;
    queueProblem(record, { ...problem, sites: ['ulm'] }, 'firing', root.nowMs);
  }
  root.pass(10_000);
  const calls = [];
  for (let call = root.featureEffects.shift(); call; call = root.featureEffects.shift()) {
    if (call.type !== 'callWebhook') continue;
    calls.push({ ...call, message: JSON.parse(call.body) });
    root.step({ type: 'webhookAnswered', alert: call.alert, upTo: call.upTo, problem: null });
  }
  expect(record.undelivered).toEqual([]);
  return calls;
}

const OWN = ['text', 'alert', 'orchestrator', 'changes'];

test.each([
  [{ webhook: TEAMS }, [...OWN, 'type', 'attachments']],
  [{ webhook: TEAMS, format: 'json' }, [...OWN, 'type', 'attachments']],
  [{ webhook: 'https://prod-0.westus.logic.azure.com/x' }, [...OWN, 'type', 'attachments']],
  [{ webhook: RELAY, format: 'teams' }, ['type', 'attachments']],
  [{ webhook: DISCORD }, [...OWN, 'content', 'allowed_mentions']],
  [{ webhook: RELAY, format: 'discord' }, ['content', 'allowed_mentions']],
  [{ webhook: GOOGLE_CHAT }, ['text']],
  [{ webhook: 'https://hooks.slack.com/services/x' }, OWN],
  [{ webhook: 'https://notdiscord.com/discord.com' }, OWN],
])('%j gets the fields %j', (spec, fields) => {
  expect(callsFor(spec, ['exit 1']).map(({ message }) => Object.keys(message))).toEqual([fields]);
});

test('Teams gets a card whose text is not markup', () => {
  const markup = '[sign in](https://a.example) *"b"* <at>c</at> {{.Name}}';
  const [call] = callsFor({ webhook: TEAMS }, [markup, '{{DATE(2020-01-01T00:00:00Z)}}']);
  const block = (text: string) => ({ type: 'RichTextBlock', inlines: [{ type: 'TextRun', text }] });
  const body = [
    block(`pos-0 is failing: ${markup}`),
    block('pos-1 is failing: {\u200b{DATE(2020-01-01T00:00:00Z)}}'),
  ];
  const contentType = 'application/vnd.microsoft.card.adaptive';
  expect(call?.message).toMatchObject({
    type: 'message',
    attachments: [{ contentType, content: { type: 'AdaptiveCard', body } }],
  });
});

test('text for Discord and Google Chat stays in its code block, and mentions no one', () => {
  const reasons = ['``` @everyone <users/all>'];
  const text = '```\npos-0 is failing: `\u200b`\u200b`\u200b @everyone <\u200busers/all>\n```';
  expect(callsFor({ webhook: GOOGLE_CHAT }, reasons)).toMatchObject([{ message: { text } }]);
  expect(callsFor({ webhook: DISCORD }, reasons)).toMatchObject([
    { parameters: { wait: 'true' }, message: { content: text, allowed_mentions: { parse: [] } } },
  ]);
});

test.each([TEAMS, DISCORD, GOOGLE_CHAT])('%s gets every change within its limits', (webhook) => {
  const long = ['語', '😀', '\n', '\u0001', '`', '\ud800'].map((character) =>
    character.repeat(limits.reasonLength / character.length),
  );
  const reasons = [...Array<string>(120).fill('exit 1'), ...long];
  const names = callsFor({ webhook }, reasons).flatMap(({ body, message }) => {
    const { attachments, content = '', text } = message;
    expect(encodeURIComponent(body).replace(/%../g, '.').length).toBeLessThanOrEqual(28_000);
    expect(content.length).toBeLessThanOrEqual(2_000);
    return JSON.stringify(attachments ?? (content || text)).match(/pos-\d+/g);
  });
  expect(names).toEqual(reasons.map((_, index) => `pos-${index}`));
});
