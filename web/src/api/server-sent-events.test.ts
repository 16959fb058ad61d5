import { expect, test } from 'vitest';
import { EVENT_CHARACTERS, EventParser } from './server-sent-events.ts';

test('events arrive whole, wherever the stream is cut', () => {
  const text = 'event: put\ndata: {"name":"a\u2028b"}\n\n:\n\nid: 3\nevent: synced\ndata: {}\n\n';
  for (let cut = 0; cut <= text.length; cut++) {
    const parser = new EventParser();
    expect([...parser.push(text.slice(0, cut)), ...parser.push(text.slice(cut))]).toEqual([
      { event: 'put', data: { name: 'a\u2028b' } },
      { event: 'synced', data: {} },
    ]);
  }
});

test('an event that never ends is refused', () => {
  const parser = new EventParser();
  expect(parser.push('x'.repeat(EVENT_CHARACTERS))).toEqual([]);
  expect(() => parser.push('x')).toThrow('too long');
});
