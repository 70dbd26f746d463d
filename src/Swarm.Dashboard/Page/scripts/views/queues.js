// SPDX-License-Identifier: Apache-2.0
// The list of queues and job kinds, and the job kind page with its charts and job lists.

import { app } from '../app.js';
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { byName, count, duration, number, percent, span } from '../format.js';
import { nameOf, ranges, summarizeJobs } from '../model/jobs.js';
import { severityOf } from '../model/summary.js';
import { workState } from '../model/work.js';
import { actionButton } from '../parts/action.js';
import { badge, empty, heading, loaded, meter, stateOf, subtabs } from '../parts/basics.js';
import { charts } from '../parts/charts.js';
import { filters } from '../parts/filters.js';
import {
  numberColumn, causeTable, errorOf, foreign, jobLink, paged, rangeLinks, rangeOf, scheduleTable, section, timeOf, workLink,
} from '../parts/jobs.js';
import { table } from '../parts/table.js';
import { refresh } from '../refresh.js';
import { to, withQuery } from '../router.js';
import { missing } from './missing.js';

const maxCauses = 10;
const path = { title: 'Queues', address: '#/queues' };
const lists = {
  waiting: { title: 'Waiting', since: 'Waiting since' },
  running: { title: 'Running', since: 'Started' },
  retrying: { title: 'Retrying', since: 'Last failure', canSelect: true },
  failed: { title: 'Failed', since: 'Failed', canSelect: true },
  succeeded: { title: 'Succeeded', since: 'Finished', isHistory: true },
  canceled: { title: 'Canceled', since: 'Canceled', isHistory: true },
};

let selection = { address: '', keys: new Set() };

/** Joins work rows with report totals. Kinds with problems sort first, then the busiest. */
export function findKinds(all, report) {
  const sums = new Map(report?.kinds.map((kind) => [kind.id, kind]));
  const activity = (kind) => (kind.waiting ?? 0) + (kind.total?.attempts ?? 0);
  const severity = (kind) => Math.min(2, severityOf(workState(kind)));
  return all.filter((work) => work.kind === 'job').map((work) => ({ ...work, ...sums.get(work.id), report }))
    .sort((a, b) => severity(a) - severity(b) || activity(b) - activity(a) || byName(a.name, b.name));
}

/** Shows the result of `findKinds`. */
export function kindTable(kinds) {
  const age = ({ oldest, report }) => oldest ? new Date(report.now) - new Date(oldest) : 0;
  const meanDuration = ({ total }) => total?.attempts ? (total.durationMs ?? 0) / total.attempts : -1;
  const succeeded = ({ id, total, report }) => total && h('a', { href: to('work', id, 'succeeded'), 'aria-label': `Succeeded: ${number(total.succeeded ?? 0)}` },
    new Date(total.at) > new Date(report.from) && 'at least ', number(total.succeeded ?? 0));
  const open = (title, name) => numberColumn(title, name, ({ id }) => to('work', id, name));
  return table('kinds', 'Job kinds', [
    { title: 'Kind', sort: (kind) => kind.name, cell: (kind) => workLink(kind.id) },
    { title: 'Queue', sort: (kind) => kind.queue ?? '', cell: (kind) => kind.queue },
    { title: 'State', sort: (kind) => severityOf(workState(kind)), cell: (kind) => stateOf(workState(kind)) },
    open('Waiting', 'waiting'),
    { title: 'Oldest', number: true, descending: true, sort: age, cell: (kind) => kind.oldest && span(age(kind)) },
    open('Running', 'running'), open('Retrying', 'retrying'), open('Failed', 'failed'),
    { title: 'Succeeded', number: true, descending: true, sort: (kind) => kind.total?.succeeded ?? 0, cell: succeeded },
    { title: 'Duration', number: true, descending: true, sort: meanDuration, cell: (kind) => meanDuration(kind) >= 0 && duration(meanDuration(kind)) },
  ], kinds);
}

function queueTable(all) {
  const names = [...new Set(all.map((work) => work.queue).filter(Boolean))].sort(byName);
  if (names.length === 0) return empty('No host has registered a queue.');
  const queues = names.map((id) => {
    const kinds = all.filter((work) => work.queue === id);
    const total = (name) => kinds.reduce((sum, kind) => sum + (kind[name] ?? 0), 0);
    return { id, kinds: kinds.length, waiting: total('waiting'), running: total('running'), isPaused: kinds.some((kind) => kind.isQueuePaused) };
  });
  const toggle = ({ id, isPaused }) => isPaused
    ? actionButton('Resume', { kind: 'resumeQueue', id }, `Resume queue ${id}`)
    : actionButton('Pause', { kind: 'pauseQueue', id }, `Pause queue ${id}`);
  return table('queues', 'Queues', [
    { title: 'Queue', sort: (queue) => queue.id, cell: (queue) => queue.id },
    { title: 'State', cell: (queue) => stateOf(queue.isPaused ? { kind: 'idle', text: 'paused' } : { kind: 'good', text: 'active' }) },
    numberColumn('Kinds', 'kinds'), numberColumn('Waiting', 'waiting'), numberColumn('Running', 'running'),
    app.access.canChange && { title: 'Actions', cell: toggle },
  ].filter(Boolean), queues);
}

/** Renders all queues and their job kinds. */
export function queuesView(query) {
  const range = rangeOf(query);
  const report = fromLeader('report', { range });
  return {
    title: 'Queues',
    section: 'queues',
    content: [
      heading({ title: 'Queues', words: `Success counts and mean durations cover ${ranges[range]}.`, actions: rangeLinks(range) }),
      h('div', { class: 'panel work', key: 'queues' }, loaded(fromLeader('work'), queueTable)),
      section('Job kinds', null, loaded(fromLeader('work'), (all) => kindTable(findKinds(all, report.data)))),
    ],
  };
}

/** Renders one job kind. */
export function kindView([id, list = ''], query) {
  const range = rangeOf(query);
  const report = fromLeader('report', { work: id, range });
  if (report.error?.status === 404) return { ...missing('job kind', path), section: 'queues' };
  const [kind] = findKinds(fromLeader('work').data?.filter((work) => work.id === id) ?? [], report.data);
  const tab = ([name, { title, isHistory }]) => [name, isHistory || !kind ? title : [title, ' ', badge(number(kind[name] ?? 0))]];
  return {
    title: nameOf(id),
    section: 'queues',
    content: [
      heading({
        path, title: nameOf(id), actions: kind && app.access.canChange && actions(kind),
        words: kind && h('span', { class: 'work' }, stateOf(workState(kind)), ' ', badge(count(kind.hosts ?? 0, 'host')),
          kind.queue && [' ', badge(`queue ${kind.queue}`)]),
      }),
      subtabs('Job kind sections', ['work', id], list, [['', 'Overview'], ...Object.entries(lists).map(tab)]),
      Object.hasOwn(lists, list) ? jobList(id, list, query) : loaded(report, (data) => overview(id, kind, data, range)),
    ],
  };
}

const actions = ({ id, failed, isPaused, queue, isQueuePaused }) => [
  isQueuePaused && actionButton('Resume queue', { kind: 'resumeQueue', id: queue }, `Resume queue ${queue}`),
  failed && actionButton('Retry all failed', { kind: 'retryFailed', id }),
  failed && actionButton('Delete all failed', { kind: 'deleteFailed', id }),
  isPaused ? actionButton('Resume', { kind: 'resumeKind', id }) : actionButton('Pause', { kind: 'pauseKind', id }),
];

function overview(id, kind, report, range) {
  const causes = fromLeader('causes', { work: id }).data;
  const all = causes && (causes.next || causes.rows.length > maxCauses) && h('a', { class: 'small', href: withQuery('#/failures', { work: id }) }, 'All causes');
  return [
    causes?.rows.length > 0 && section('Failures', all, causeTable(causes.rows.slice(0, maxCauses), {})),
    kind && report.partitions.length > 0 && section('Backlog by partition', null, table('partitions', 'Partitions', [
      { title: 'Partition', cell: (row) => h('a', { href: withQuery(to('work', id, 'waiting'), { partition: row.id }) }, foreign(row.id)) },
      { title: 'Share', cell: (row) => share(row.waiting / Math.max(row.waiting, kind.waiting ?? 0)) },
      { title: 'Waiting', number: true, cell: (row) => number(row.waiting) },
    ], report.partitions)),
    section('Over time', rangeLinks(range), kind && h('p', null, summarizeJobs(report, range, [kind])), charts(report, { hasTimes: true })),
    report.nextSchedules.length > 0 && section('Upcoming', null, scheduleTable(report.nextSchedules)),
  ];
}

const share = (part) => h('span', { class: 'measure' }, meter(part), h('span', { class: 'number nowrap' }, percent(part)));

function jobList(work, list, query) {
  const { partition, error, cause, from, until, page } = query;
  const { title, canSelect, isHistory } = lists[list];
  const isFiltered = partition || error || cause || from || until;
  return h('section', { class: 'panel work', key: list, 'aria-label': title },
    filters([
      { name: 'partition', label: 'Partition' },
      canSelect && app.access.canReadArguments && { name: 'error', label: 'Error contains' },
      { name: 'from', label: 'From', isTime: true },
      { name: 'until', label: 'Until', isTime: true },
    ].filter(Boolean), query),
    cause && h('p', { class: 'muted', key: 'cause' }, 'These jobs have similar errors.'),
    paged(fromLeader('jobs', { work, list, partition, error, cause, from, until, page }), query, (rows, next) => [
      rows.length === 0 ? empty(isFiltered ? 'No jobs match the filter.' : 'No jobs in this state.') : jobTable(work, list, rows, !(partition || error || from || until) && cause),
      isHistory && !next && rows.length > 0 && h('p', { class: 'muted small', key: 'end' }, 'No older jobs in the history.'),
    ]));
}

function jobTable(work, list, jobs, cause) {
  const { title, since, canSelect, isHistory } = lists[list];
  if (selection.address !== location.hash) selection = { address: location.hash, keys: new Set() };
  const keys = jobs.map((job) => job.key).filter((key) => selection.keys.has(key));
  const select = (selected, isOn) => {
    for (const { key } of selected) selection.keys[isOn ? 'add' : 'delete'](key);
    refresh();
  };
  const checkbox = (selected, label) => h('input', {
    type: 'checkbox', 'aria-label': label, checked: selected.every(({ key }) => selection.keys.has(key)), onchange: (event) => select(selected, event.target.checked),
  });
  const isRetrying = list === 'retrying';
  const buttons = (what, request) => [
    actionButton(`Retry ${what}`, { kind: 'retryJobs', id: work, isRetrying, ...request }),
    !isRetrying && actionButton(`Delete ${what}`, { kind: 'deleteJobs', id: work, ...request }),
  ];
  const hasSelection = canSelect && app.access.canChange;
  const has = (name) => jobs.some((job) => job[name] !== undefined);
  return [
    hasSelection && h('div', { class: 'toolbar', key: 'selection' },
      h('label', { class: 'check' }, checkbox(jobs), 'Select all on this page'),
      keys.length > 0 ? buttons(`${number(keys.length)} selected`, { keys }) : cause && buttons('all with this cause', { cause })),
    table(`jobs-${list}`, title, [
      { title: 'Job', cell: (job) => h('span', { class: 'job' }, hasSelection && checkbox([job], `Select ${job.key}`), jobLink(work, job.key, isHistory && job.addedMs)) },
      has('partition') && { title: 'Partition', cell: (job) => foreign(job.partition) },
      { title: since, cell: (job) => [timeOf(job.since), job.isStopping && [' ', badge('asked to stop')]] },
      list !== 'waiting' && has('run') && { title: 'Host', cell: (job) => foreign(job.run?.host) },
      list === 'succeeded' && { title: 'Waited', number: true, cell: (job) => duration(job.run?.waitedMs) },
      list === 'succeeded' && { title: 'Duration', number: true, cell: (job) => duration(job.run?.durationMs) },
      has('progress') && { title: 'Progress', cell: (job) => job.progress !== undefined && [share(job.progress), foreign(job.progressText)] },
      list === 'waiting' && { title: 'Waiting for', cell: (job) => job.waitsFor ?? 'its turn' },
      has('notBefore') && { title: 'Not before', cell: (job) => timeOf(job.notBefore) },
      has('failures') && { title: 'Failures', number: true, cell: (job) => number(job.failures ?? 0) },
      has('error') && { title: 'Error', cell: (job) => errorOf(job.error) },
    ].filter(Boolean), jobs.map((job) => ({ ...job, id: `${job.addedMs} ${job.since} ${job.key}` }))),
  ];
}
