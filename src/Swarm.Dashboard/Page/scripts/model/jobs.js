// SPDX-License-Identifier: Apache-2.0
// Display text for jobs and their errors, statistics and schedules.

import '../../cronstrue/cronstrue.js';
import { count, span } from '../format.js';

const maxBars = 96;

const outcomes = {
  running: ['good', 'running'],
  waiting: ['idle', 'waiting'],
  succeeded: ['good', 'succeeded'],
  failed: ['bad', 'failed'],
  retried: ['busy', 'failed, retried'],
  canceled: ['idle', 'canceled'],
  lost: ['busy', 'host lost'],
  released: ['idle', 'interrupted or deferred'],
};

/** Report time ranges. */
export const ranges = { hour: 'the last hour', day: 'the last 24 hours', month: 'the last 30 days' };

/** Host overload causes and remedies. */
export const overloads = {
  threadPool: 'thread pool starvation. Use await instead of Result, Wait or Sleep',
  cpu: 'high CPU load. Reduce concurrency, or add CPUs or hosts',
  memory: 'long GC pauses. Reduce allocations or add memory',
  disk: 'slow disk. Check the disk and what else is writing to it',
};

/** Extracts the name from a work ID. */
export const nameOf = (work) => work.slice(work.indexOf('/') + 1) || 'locks';

/** Describes the state of a job, or the outcome of an attempt. */
export function outcomeOf(name) {
  const [kind, text] = outcomes[name] ?? ['idle', name];
  return { kind, text };
}

/** Splits an error into the innermost exception, usually the root cause, and its wrappers. */
export function splitError(error = '') {
  const parts = error.split(' ---> ');
  return { cause: parts.pop(), outer: parts.join(' → ') };
}

/** Describes a cron expression: "At 03:30, Monday through Friday (Europe/Vienna)". */
export function describeCron({ expression, timeZone, dialect }) {
  const rule = expression.trim();
  if (rule.startsWith('@every ')) return `Every ${rule.slice(7).trim().replace(/([a-z]+)/g, (unit) => ` ${unit === 'm' ? 'min' : unit} `).trim()}`;
  if (rule.startsWith('@every_')) return `Every ${rule.slice(7)}`;
  try {
    const words = globalThis.cronstrue.toString(rule, {
      use24HourTimeFormat: true, dayOfWeekStartIndexZero: dialect !== 'quartz', logicalAndDayFields: dialect === 'hangfire',
    });
    const isDaily = /^At [\d:]+((, | and )[\d:]+)*$/.test(words);
    return `${isDaily ? `Every day a${words.slice(1)}` : words}${/^Every (\d+ )?(second|minute)s?$/.test(words) ? '' : ` (${timeZone})`}`;
  } catch {
    return `${rule} (${timeZone})`;
  }
}

/** Sums periods, which omit zero values. */
export function sum(periods) {
  const total = { succeeded: 0, failed: 0, retried: 0, attempts: 0, waitedMs: 0, durationMs: 0 };
  const largest = { waiting: 0, maxDurationMs: 0 };
  for (const period of periods) {
    for (const name in total) total[name] += period[name] ?? 0;
    for (const name in largest) largest[name] = Math.max(largest[name], period[name] ?? 0);
  }
  return { ...total, ...largest };
}

/**
 * Buckets a report's periods into chart bars.
 * @returns {{step: number, bars: object[]}} Milliseconds per bar, and the bars. A bar with incomplete data has only `at`.
 */
export function toBars({ from, now, stepMs, periods }) {
  const start = new Date(from).getTime();
  const all = Math.floor((new Date(now) - start) / stepMs) + 1;
  const size = Math.ceil(all / maxBars);
  const missing = all - periods.length;
  const bars = [];
  for (let first = 0; first < all; first += size) {
    const at = start + first * stepMs;
    bars.push(first < missing ? { at } : { at, isKnown: true, ...sum(periods.slice(first - missing, first - missing + size)) });
  }
  return { step: size * stepMs, bars };
}

/** Summarizes one or all job kinds in a few sentences. The history counts a job each time it fails, so failed jobs come from `kinds`. */
export function summarizeJobs(report, range, kinds) {
  const { succeeded } = sum(report.periods);
  const failed = kinds.reduce((total, kind) => total + (kind.failed ?? 0), 0);
  const isComplete = new Date(report.periods[0]?.at) <= new Date(report.from);
  const time = isComplete ? ranges[range] : `the last ${span(report.periods.length * report.stepMs)} (no earlier data)`;
  const waiting = kinds.reduce((total, kind) => total + (kind.waiting ?? 0), 0);
  const oldest = Math.min(...report.kinds.filter((kind) => kind.oldest).map((kind) => new Date(kind.oldest)));
  const age = Number.isFinite(oldest) ? `, the oldest for ${span(new Date(report.now) - oldest)}` : '';
  const backlog = waiting === 0 ? 'No jobs are waiting.' : `${count(waiting, 'job is waiting', 'jobs are waiting')}${age}.`;
  const failures = failed > 0 ? ` There ${failed === 1 ? 'is' : 'are'} ${count(failed, 'failed job')}.` : '';
  return `In ${time}, ${count(succeeded, 'job')} succeeded.${failures} ${backlog}`;
}
