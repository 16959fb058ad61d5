import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { figure, meanFigure, p95 } from '../bench/bench.ts';
import { benches } from '../bench/benches.ts';
import { computeDecisionTimes } from '../bench/gateways/phases.ts';
import { PROBE_PATCHES, type RequestStep, type TraceEvent } from '../bench/gateways/trace.ts';
import { fillPage, renderPages } from '../bench/pages.ts';
import { exponentOfGrowth } from '../bench/plot/growth.ts';
import { scaleOf } from '../bench/plot/scale.ts';
import { decodePut, encodePut } from '../bench/put/put-message.ts';
import { readReport } from '../bench/report.ts';
import { REPOSITORY } from '../bench/repository.ts';
import { brokenSource } from './sim/broken-program.ts';

describe('the figures of a benchmark', () => {
  it('are medians with their spread', () => {
    expect(figure({ name: 'wait', unit: 'ms' }, [30, 10.04, 20])).toMatchObject({
      value: 20,
      spread: [10, 30],
      runs: 3,
      goal: '',
      met: null,
    });
  });

  it('meet a goal if the value equals the bound', () => {
    const goal = { atMost: 5 };
    expect(figure({ name: 'wait', unit: 's', goal }, [5])).toMatchObject({
      met: true,
      goal: '≤ 5',
    });
    expect(figure({ name: 'wait', unit: 's', goal }, [5.1])).toMatchObject({ met: false });
  });

  it.each([0, 1, 2])('grow with the exponent %i', (exponent) => {
    const points = [10, 100, 5_000].map((size) => [size, 7 * size ** exponent] as const);
    expect(exponentOfGrowth(points)).toBe(exponent);
  });

  it('use one of the samples as a percentile', () => {
    const samples = Array.from({ length: 20 }, (_, index) => 20 - index);
    expect(figure({ name: 'wait', unit: 's' }, samples, p95).value).toBe(19);
  });

  it('belong to benchmarks with unique names', () => {
    expect(new Set(benches.map(({ name }) => name)).size).toBe(benches.length);
  });
});

describe('the figures in the docs', () => {
  const figures = [
    figure({ name: 'start one: A', unit: 'ms', comparison: 'A 1.0', goal: { atMost: 20 } }, [12]),
    figure({ name: 'start one: B', unit: 'ms', comparison: 'B 2.0', goal: { atMost: 20 } }, [3456]),
  ];
  const header = { bench: 'peers', commit: 'abc', machine: '2 cores', loadBefore: 0 };
  const peers = { ...header, date: '2001-02-03 04:05', figures };
  const fill = (text: string) =>
    fillPage('a.md', text, new Map(Object.entries({ peers, trees: null })));
  const link = (text: string, target: string) => `[${text}](../bench/results/README.md#${target})`;
  const table = (name: string) => fill(`[//]: # (bench ${name})\nold\n[//]: # (end)`);

  it('are the recorded ones', async () => {
    for (const [path, text] of renderPages()) await expect(text).toMatchFileSnapshot(path);
  });

  it('come from files that a benchmark has written', () => {
    const written = benches.flatMap(({ name }) => [
      `${name}.json`,
      ...(readReport(name)?.plots ?? []).map(({ file }) => file),
    ]);
    const files = readdirSync(join(REPOSITORY, 'bench/results'));
    expect(files.filter((file) => !written.includes(file))).toEqual(['README.md']);
  });

  it.each([
    ['peers "start one: B"', '3,456 ms'],
    ['trees "time"', 'not recorded yet'],
  ])('replace a stale value of %s', (target, value) => {
    expect(fill(link('1 ms', target))).toBe(link(value, target));
  });

  it.each(['peers "start"', 'pears "start one: B"'])('cannot cite the unknown %s', (target) => {
    expect(() => fill(link('1 ms', target))).toThrow(/has no figure .* a\.md/);
  });

  it('include every missed goal', () => {
    expect(table('missed-goals')).toMatch(/miss 1 of their 2 .* start one: B \| 3,456 ms \| ≤ 20/s);
  });

  it('have a column for each peer, with its version, and name date and machine', () => {
    expect(table('peers')).toContain(
      [
        '|  | A | B |',
        '| --- | --- | --- |',
        '| version | A 1.0 | B 2.0 |',
        '| start one | 12 ms | 3,456 ms |',
        '',
        'Measured on 2001-02-03 04:05 UTC, at commit abc: 2 cores.',
      ].join('\n'),
    );
  });
});

describe('a mean', () => {
  it('has a confidence interval of 95 %', () => {
    const samples = Array.from({ length: 100 }, (_, index) => 10 + (index % 2));
    const { value, spread, isMean } = meanFigure({ name: 'wait', unit: 'ms' }, samples);
    expect([value, ...spread, isMean]).toEqual([10.5, 10.4, 10.6, true]);
  });
});

describe("Messina's phases", () => {
  const step = (atMs: number, what: RequestStep) =>
    ({ atMs, what, id: 'one', term: 2, index: 7 }) as const satisfies TraceEvent;
  const message = (
    atMs: number,
    what: 'sent' | 'delivered',
    peer: string,
    type: 'voteRequest' | 'voteResponse' | 'append' | 'appendResponse',
  ) =>
    ({
      atMs,
      what,
      peer,
      type,
      term: 2,
      index: type.startsWith('append') ? 7 : null,
    }) as const satisfies TraceEvent;

  it('come from patches that still apply to the program', () => {
    for (const patch of PROBE_PATCHES) expect(brokenSource(patch)).toContain('chooseQuietMs');
  });

  it('include the time that a request spends being forwarded', () => {
    const gateway = [step(100, 'received')];
    const leader = [step(110, 'received'), step(120, 'committed'), step(121, 'assigned')];
    const [decision] = computeDecisionTimes(new Map(Object.entries({ gateway, leader })));
    expect(decision).toMatchObject({ wholeMs: 21, hadElection: false });
  });

  it('separate the time of the network, the voter and the disk', () => {
    const gateway: TraceEvent[] = [
      step(100, 'received'),
      step(101, 'leadershipRequested'),
      message(110, 'sent', 'b', 'voteRequest'),
      message(125, 'delivered', 'b', 'voteResponse'),
      step(125, 'parsing'),
      step(126, 'parsed'),
      step(126, 'choosing'),
      step(128, 'chosen'),
      message(130, 'sent', 'b', 'append'),
      { atMs: 134, what: 'written', startedAtMs: 130, from: 6, to: 7 },
      message(150, 'delivered', 'b', 'appendResponse'),
      step(151, 'committed'),
    ];
    const voter: TraceEvent[] = [
      message(113, 'delivered', 'a', 'voteRequest'),
      message(121, 'sent', 'a', 'voteResponse'),
      message(133, 'delivered', 'a', 'append'),
      { atMs: 144, what: 'written', startedAtMs: 134, from: 6, to: 7 },
      message(145, 'sent', 'a', 'appendResponse'),
      step(155, 'assigned'),
    ];
    expect(computeDecisionTimes(new Map(Object.entries({ a: gateway, b: voter })))).toEqual([
      {
        id: 'one',
        hadElection: true,
        receivedAtMs: 100,
        wholeMs: 55,
        phases: {
          RequestElab: 1,
          ElectionNetworkMean: 7,
          VoteElectionMean: 8,
          ChoosingPhase: 2,
          VoteConsNetMean: 8,
          VoteConsElabMean: 2,
          WriteLog: 7,
          TransfertReq: 4,
        },
      },
    ]);
  });
});

it("encodes a put like etcd's clients (Protocol Buffers)", () => {
  const put = { key: 'k', value: Buffer.alloc(300, 1) };
  const frame = encodePut(put);
  // 0, length; field 1 of one byte; field 2 of 300 bytes: 172, 2 in base 128.
  expect([...frame.subarray(0, 11)]).toEqual([0, 0, 0, 1, 50, 0x0a, 1, 107, 0x12, 172, 2]);
  expect(decodePut(frame)).toEqual(put);
  expect(decodePut(frame.subarray(0, 20))).toBeNull();
});

describe('an axis', () => {
  it('has ticks at round numbers', () => {
    expect(scaleOf({ label: '', scale: 'linear', from: 0, to: 10 }, 0, 100)).toMatchObject({
      ticks: [0, 2, 4, 6, 8, 10],
    });
    const log = scaleOf({ label: '', scale: 'log', from: 10, to: 1_000 }, 0, 100);
    expect(log.ticks).toEqual([10, 20, 50, 100, 200, 500, 1_000]);
    expect([1, 10, 100, 5_000].map((value) => Math.round(log.at(value)))).toEqual([0, 0, 50, 100]);
  });
});
