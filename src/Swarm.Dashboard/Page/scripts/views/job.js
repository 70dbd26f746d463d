// SPDX-License-Identifier: Apache-2.0
// The job details page: state, attempts and data.

import { app } from '../app.js';
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { duration, list, number, percent } from '../format.js';
import { nameOf, outcomeOf } from '../model/jobs.js';
import { claimActions } from '../model/work.js';
import { actionButton } from '../parts/action.js';
import { badge, empty, facts, heading, loaded, meter, stateOf } from '../parts/basics.js';
import { errorOf, foreign, jobLink, section, timeOf, workLink } from '../parts/jobs.js';
import { table } from '../parts/table.js';
import { to, withQuery } from '../router.js';

const maxMembers = 100;
const code = (text, label) => h('pre', { tabindex: '0', role: 'group', 'aria-label': label }, text);

/** Renders the page. */
export function jobView([work, key], query) {
  const known = fromLeader('job', { work, key, added: query.added });
  const page = known.error ? null : known.data;
  // A job that only the history has can still have its data erased.
  const offered = page?.isStored ? claimActions({ kind: 'job' }, page.job) : page?.data && [['delete', 'Delete']];
  const actions = app.access.canChange && offered?.map(([kind, text]) => actionButton(text, { kind, id: work, key }));
  return {
    title: key,
    section: 'queues',
    content: [
      heading({ path: { title: nameOf(work), address: to('work', work) }, title: foreign(key), words: page && words(page), actions }),
      known.error?.status === 404 ? empty('Job not found. It was never enqueued, was deleted, or has expired from the history.')
        : loaded(known, (data) => [
          h('div', { class: 'columns', key: 'facts' }, section('Job', null, about(work, data)), section('Arguments', null, dataOf(data))),
          data.members && section('Jobs in this batch', null, members(data.members)),
          data.runs.length > 0 && section('Attempts', null, h('ol', { class: 'story' }, data.runs.map(attempt))),
        ]),
    ],
  };
}

function words({ job, isStored, runs }) {
  // A deleted job's last history entry may be an attempt rather than a final outcome.
  const isDeleted = !isStored && job.state !== 'succeeded' && runs[0]?.outcome !== 'canceled';
  return h('span', { class: 'work' },
    stateOf(isDeleted ? { kind: 'idle', text: 'deleted' } : outcomeOf(job.state)),
    job.state === 'waiting' && ` for ${job.waitsFor ?? 'its turn'}`,
    job.isStopping && [' ', badge('asked to stop')],
    job.error && errorOf(job.error));
}

function about(work, { job, queue, group, priority, schedule, after, batch, batchCounts }) {
  const hasEnded = job.state !== 'waiting' && job.state !== 'running';
  return facts([
    ['ID', h('span', { class: 'mono' }, foreign(`${nameOf(work)}:${job.key}`))],
    ['Kind', workLink(work)],
    ['Queue', queue && h('a', { href: '#/queues' }, queue)],
    ['Progress', job.progress !== undefined && [h('span', { class: 'measure' }, meter(job.progress), percent(job.progress)), foreign(job.progressText)]],
    ['Enqueued', timeOf(job.addedMs)],
    ['Not before', timeOf(job.notBefore)],
    ['Started', timeOf(job.run?.started)],
    ['Finished', hasEnded && timeOf(job.since)],
    ['Host', foreign(job.run?.host)],
    ['Failed attempts', job.failures && number(job.failures)],
    ['Partition', job.partition && h('a', { href: withQuery(to('work', work, 'waiting'), { partition: job.partition }) }, foreign(job.partition))],
    ['Group', foreign(group)],
    ['Priority', priority ? String(priority) : undefined],
    ['Schedule', schedule && h('a', { href: to('schedules', schedule) }, foreign(schedule))],
    ['Runs after', after && jobLink(after.work, after.id)],
    ['Member of batch', batch && jobLink(batch.work, batch.id)],
    [batch ? 'This batch' : 'Batch', batchCounts && describeBatch(batchCounts)],
  ]);
}

function members(jobs) {
  return [
    table('members', 'Jobs in this batch', [
      { title: 'Job', cell: (job) => jobLink(job.work, job.key, job.addedMs) },
      { title: 'Kind', cell: (job) => workLink(job.work) },
      { title: 'State', cell: (job) => stateOf(outcomeOf(job.state)) },
    ], jobs.map((job) => ({ ...job, id: `${job.work} ${job.addedMs} ${job.key}` }))),
    jobs.length === maxMembers && h('p', { class: 'muted small' }, `The list is limited to ${maxMembers} jobs, with failed and unfinished ones first.`),
  ];
}

function describeBatch(counts) {
  const parts = [['open', 'waiting or running'], ['succeeded', 'succeeded'], ['failed', 'failed'], ['canceled', 'canceled']]
    .filter(([name]) => counts[name]).map(([name, text]) => `${number(counts[name])} ${text}`);
  return `${parts.length > 0 ? list(parts) : 'no jobs'}${counts.isClosed ? '' : '. The batch is still open'}`;
}

function dataOf({ job, data, result }) {
  if (!app.access.canReadArguments) return empty('You do not have permission to view job arguments or error messages.');
  const headers = Object.entries(data?.headers ?? {});
  return [
    !data ? h('p', { class: 'muted' }, job.state === 'succeeded' ? 'The arguments for this job are not stored in the history.' : 'The arguments are not available.')
      : data.arguments ? code(data.arguments, 'Arguments') : h('p', { class: 'muted' }, 'This job has no arguments.'),
    headers.length > 0 && [h('h3', null, 'Headers'), facts(headers.map(([name, value]) => [foreign(name), foreign(value) || ' ']))],
    data?.checkpoint && [h('h3', null, 'Checkpoint'), code(data.checkpoint, 'Checkpoint')],
    result && [h('h3', null, 'Result'), code(result, 'Result')],
  ];
}

function attempt(run, i, runs) {
  const isMeasured = run.started && run.outcome !== 'running' && run.outcome !== 'lost';
  const isFirstWithTrace = runs.findIndex((other) => other.stackTrace) === i;
  return h('li', { key: `${run.started} ${run.ended} ${run.outcome}` },
    h('p', null,
      stateOf(outcomeOf(run.outcome)), ' ', timeOf(run.started ?? run.ended), run.host && [' on ', foreign(run.host)],
      run.started && h('span', { class: 'muted' }, `, waited ${duration(run.waitedMs)}`, isMeasured && `, took ${duration(run.durationMs)}`),
      run.traceId && h('span', { class: 'trace small' },
        run.traceUrl ? h('a', { href: run.traceUrl, target: '_blank', rel: 'noreferrer' }, 'View trace') : h('span', { class: 'muted' }, `trace ${run.traceId}`))),
    run.error && code(run.error, 'Error'),
    run.stackTrace && h('details', { open: isFirstWithTrace }, h('summary', null, 'Stack trace'), code(run.stackTrace, 'Stack trace')),
    run.isStackTraceGone && h('p', { class: 'muted small' }, 'The stack trace is no longer available.'));
}
