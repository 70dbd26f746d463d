// SPDX-License-Identifier: Apache-2.0
// An application's home page: job activity, failures, upcoming runs, keys and hosts.

import { app } from '../app.js';
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { count } from '../format.js';
import { overloads, summarizeJobs } from '../model/jobs.js';
import { findNotices } from '../model/summary.js';
import { empty, heading, loaded } from '../parts/basics.js';
import { charts } from '../parts/charts.js';
import { causeTable, rangeLinks, rangeOf, scheduleTable, section } from '../parts/jobs.js';
import { notices } from '../parts/notices.js';
import { hostTable } from './hosts.js';
import { keyTable } from './keys.js';
import { findKinds, kindTable } from './queues.js';

const maxKinds = 8;
const maxCauses = 4;
const maxRows = 6;

const more = (name, title) => h('a', { class: 'small', href: `#/${name}` }, title);

const allCauses = (page) => page?.rows.length > maxCauses ? `All ${page.rows.length}${page.next ? '+' : ''} causes` : 'All failures';

/** Renders the page. */
export function applicationView(query) {
  const { features } = app;
  const range = rangeOf(query);
  const work = fromLeader('work');
  const hosts = fromLeader('hosts');
  const report = features.queues ? fromLeader('report', { range }) : {};
  const kinds = findKinds(work.data ?? [], report.data);
  const nodes = app.cluster.nodes.size;
  const words = report.data && work.data && !report.error ? summarizeJobs(report.data, range, kinds) : `The cluster has ${count(nodes, 'host')}.`;
  return {
    title: 'Overview',
    section: '',
    content: [
      heading({ title: 'Overview', words, actions: features.queues && rangeLinks(range) }),
      notices([...findNotices(app.cluster, withoutFailures(work)), ...findOverloads(hosts.data ?? [])]),
      features.queues && [
        h('section', { class: 'panel', key: 'charts', 'aria-label': 'Charts' }, loaded(report, charts)),
        h('div', { class: 'columns wide', key: 'now' },
          section('Failures', more('failures', allCauses(fromLeader('causes').data)),
            loaded(fromLeader('causes'), ({ rows }) => causeTable(rows.slice(0, maxCauses), { hasKind: true, isBrief: true }))),
          features.schedules && section('Upcoming', more('schedules', 'All schedules'), loaded(report, ({ nextSchedules }) =>
            nextSchedules.length === 0 ? empty('No upcoming runs.') : scheduleTable(nextSchedules.slice(0, maxRows), { isBrief: true })))),
        section('Job kinds', more('queues', kinds.length > maxKinds ? `All ${count(kinds.length, 'job kind')}` : 'Queues and kinds'),
          loaded(work, () => kindTable(kinds.slice(0, maxKinds)))),
      ],
      h('div', { class: 'columns wide', key: 'places' },
        features.keys && section('Keys and locks', more('keys', 'All keys'), loaded(work, (all) => keyTable(all, maxRows))),
        section('Hosts', more('hosts', nodes > maxRows ? `All ${count(nodes, 'host')}` : 'All hosts'), hostTable(hosts, maxRows))),
    ],
  };
}

// The failures panel already lists these by cause.
const withoutFailures = (work) => app.cluster.problem ? {} : ({ ...work, data: work.data?.map((row) => ({ ...row, failed: 0 })) });

const findOverloads = (hosts) => hosts.filter((host) => host.overload).map(({ node, overload }) => ({
  kind: 'busy', type: 'hosts', id: node, name: app.cluster.nodes.get(node)?.name ?? node, text: overloads[overload] ?? 'overloaded',
}));
