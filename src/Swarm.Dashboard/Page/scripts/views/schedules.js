// SPDX-License-Identifier: Apache-2.0
import { app } from '../app.js';
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { count, duration } from '../format.js';
import { outcomeOf, describeCron } from '../model/jobs.js';
import { actionButton } from '../parts/action.js';
import { empty, facts, heading, loaded, stateOf } from '../parts/basics.js';
import { filters } from '../parts/filters.js';
import { errorOf, foreign, future, paged, scheduleTable, section, timeOf, toJob, workLink } from '../parts/jobs.js';
import { table } from '../parts/table.js';
import { to } from '../router.js';
import { missing } from './missing.js';

const path = { title: 'Schedules', address: '#/schedules' };
const zone = `Times are in your time zone, ${Intl.DateTimeFormat().resolvedOptions().timeZone}.`;

/** Renders a page of schedules. */
export const schedulesView = (query) => ({
  title: 'Schedules',
  section: 'schedules',
  content: [
    heading({ title: 'Schedules', words: zone }),
    h('div', { class: 'panel work' },
      filters([{ name: 'prefix', label: 'ID starts with' }], query),
      paged(fromLeader('schedules', { prefix: query.prefix, page: query.page }), query,
        (rows) => rows.length === 0 ? empty('No schedules found.') : scheduleTable(rows))),
  ],
});

/** Renders a schedule and recent runs. */
export function scheduleView([id]) {
  const known = fromLeader('schedule', { id });
  if (known.error?.status === 404) return { ...missing('schedule', path), section: 'schedules' };
  const schedule = known.error ? null : known.data;
  const actions = schedule && app.access.canChange && [
    actionButton('Run now', { kind: 'triggerSchedule', id }),
    schedule.isPaused ? actionButton('Resume', { kind: 'resumeSchedule', id }) : actionButton('Pause', { kind: 'pauseSchedule', id }),
  ];
  return {
    title: id,
    section: 'schedules',
    content: [heading({ path, title: foreign(id), words: schedule && `${describeCron(schedule)}. ${zone}`, actions }), loaded(known, parts)],
  };
}

const parts = ({ work, expression, next, neverFires, isPaused, isDeclared, open, problem, runs, skipped }) => [
  problem && h('p', { class: 'panel error', key: 'problem' }, foreign(problem)),
  section('Schedule', null, facts([
    ['Next run', isPaused ? stateOf({ kind: 'idle', text: 'paused' }) : (neverFires && 'Never') || next && [timeOf(next), h('span', { class: 'muted' }, ', ', future(next))]],
    ['In progress', open && ['the job for ', timeOf(open), ' is ', h('a', { href: to('work', work, 'running') }, 'running'), ' or ', h('a', { href: to('work', work, 'waiting') }, 'waiting')]],
    ['Expression', h('span', { class: 'mono' }, expression)],
    ['Kind', workLink(work)],
    ['Source', isDeclared ? 'declared in code' : 'created at run time'],
  ])),
  section('Recent runs', null, runs.length === 0 ? empty('No runs yet.') : table('runs', 'Recent runs', [
    { title: 'Scheduled for', cell: (run) => h('a', { href: toJob(work, run.key, run.addedMs) }, timeOf(run.scheduledAt) ?? 'manual run') },
    { title: 'Outcome', cell: (run) => stateOf(outcomeOf(run.outcome)) },
    { title: 'Started', cell: (run) => timeOf(run.started) },
    { title: 'Duration', number: true, cell: (run) => run.started && run.ended && duration(run.durationMs) },
    { title: 'Host', cell: (run) => foreign(run.host) },
    runs.some((run) => run.error) && { title: 'Error', cell: (run) => errorOf(run.error) },
  ].filter(Boolean), runs.map((run) => ({ ...run, id: `${run.key} ${run.ended ?? ''}` })))),
  skipped.length > 0 && section('Skipped occurrences', null, h('ul', { class: 'story' }, skipped.map((time) => h('li', null,
    time.count > 1 ? [`${count(time.count, 'occurrence')} from `, timeOf(time.first), ' to ', timeOf(time.last)] : timeOf(time.first), `: ${time.reason}`)))),
];
