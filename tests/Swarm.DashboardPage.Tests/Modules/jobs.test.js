// SPDX-License-Identifier: Apache-2.0
import { describeCron, splitError, summarizeJobs, toBars } from '/page/scripts/model/jobs.js';
import { findTabs } from '/page/scripts/model/pages.js';
import { equal } from './equal.js';

const minute = 60_000;
const time = (minutes) => new Date(Date.UTC(2026, 0, 1) + minutes * minute).toISOString();

// The history covers only the report's most recent periods.
const report = (all, known) => ({
  from: time(0), now: time(all - 0.5), stepMs: minute, kinds: [{ oldest: time(all - 3.5) }],
  periods: Array.from({ length: known }, (_, i) => ({ at: time(all - known + i), succeeded: 2, waiting: i })),
});

export default {
  'writes rules in words'() {
    equal(
      ['Every day at 03:30 (UTC)', 'At 09:00, Monday through Friday (UTC)', 'Every 20 seconds', 'Every 1 h 30 min', 'Every day at 00:00 (UTC)', 'no rule (UTC)'],
      ['30 3 * * *', '0 9 * * 1-5', '*/20 * * * * *', '@every 1h30m', '@daily', 'no rule'].map((expression) => describeCron({ expression, timeZone: 'UTC' })));
  },

  'shows the innermost exception as the cause'() {
    equal({ cause: 'C: 3', outer: 'A: 1 → B: 2' }, splitError('A: 1 ---> B: 2 ---> C: 3'));
  },

  'joins the minutes of a day, and leaves out bars that are known only in part'() {
    const { step, bars } = toBars(report(1440, 40));
    equal([15 * minute, 96], [step, bars.length]);
    equal([undefined, 30, 30], bars.slice(-3).map((bar) => bar.succeeded));
    equal(39, bars.at(-1).waiting);
  },

  'says if the history is shorter than the time of the report'() {
    equal('In the last hour, 120 jobs succeeded. There is 1 failed job. 1 job is waiting, the oldest for 3 min.', summarizeJobs(report(60, 60), 'hour', [{ waiting: 1, failed: 1 }]));
    equal('In the last 5 min (no earlier data), 10 jobs succeeded. No jobs are waiting.', summarizeJobs(report(60, 5), 'hour', []));
  },

  'shows only the tabs of what the cluster has'() {
    const titles = (services, features) => Object.values(findTabs({ services: new Map(services.entries()) }, features)).flat().map(([, title]) => title).join(' ');
    equal('Overview Keys Hosts', titles([], { keys: true }));
    equal('Overview Queues Failures Hosts Services Secrets Changes', titles([{ isInProcess: true }], { queues: true, secrets: true }));
    equal('Cluster Stacks Services Nodes Work Networks Secrets Volumes Changes', titles([{}], { queues: true }));
    equal('Cluster Stacks Services Nodes Networks Secrets Volumes Changes', titles([], {}));
  },
};
