import { expect, test } from 'vitest';
import { listTraces, type PlacedSpan, traceView } from './trace-views.ts';

const BLANK = { trace: 't', startMs: 0, endMs: 0, user: 'ada', replica: 'r' };
const request: PlacedSpan = { ...BLANK, id: 'r', site: '', kind: 'request', name: 'POST' };

/** An instance that is assigned to a site, and its receipt there. */
function assignment(id: string, site: string): PlacedSpan[] {
  const assigned = { kind: 'assigned', name: 'assigned', subject: `instance/${id}` } as const;
  const received = { kind: 'received', name: 'received', subject: 'service/parent:web.2' } as const;
  return [
    { ...BLANK, ...assigned, id, parent: 'r', site: '' },
    { ...BLANK, ...received, id: `${id} received`, parent: id, site },
  ];
}

test('a trace shows one receipt for each site, and the name that the user gave', () => {
  const step = { kind: 'step', name: 'placed', subject: 'instance/web-2.1' } as const;
  const items = [
    request,
    ...['ulm', 'ulm', 'graz', 'graz'].flatMap((site, at) => assignment(`web-${at + 1}`, site)),
    { ...BLANK, ...step, id: 's', parent: 'web-2 received', site: 'ulm' },
  ];
  const below = traceView({ items, unanswered: [] }).spans?.filter(({ site }) => site !== '');
  expect(below?.map(({ depth, name, site, subject }) => [depth, site, subject, name])).toEqual([
    [2, 'ulm', 'service/web', 'received'],
    [3, 'ulm', 'instance/web-2.1', 'placed'],
    [2, 'graz', 'service/web', 'received'],
  ]);
  expect(listTraces(assignment('web-1', 'ulm').slice(1))[0]?.subject).toBe('service/web');
});
