/** Authenticates the webhooks of GitHub, Gitea and GitLab. Their bodies are never parsed. */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

/** Reads the body even without a token, so that a client cannot tell which sources exist. */
export async function verifyWebhook(
  headers: IncomingHttpHeaders,
  body: AsyncIterable<Buffer> | Iterable<Buffer>,
  token = '',
): Promise<boolean> {
  const hmac = createHmac('sha256', token);
  for await (const chunk of body) hmac.update(chunk);
  const signature = hmac.digest('hex');
  const expected = {
    'x-hub-signature-256': `sha256=${signature}`,
    'x-gitea-signature': signature,
    'x-gitlab-token': token,
  };
  const hash = (text: string) => createHash('sha256').update(text).digest();
  const isMatch = Object.entries(expected).some(([name, value]) =>
    timingSafeEqual(hash(String(headers[name] ?? '')), hash(value)),
  );
  return isMatch && token !== '';
}
