// SPDX-License-Identifier: Apache-2.0
// Queue charts: finished jobs, backlog and timings. Times are in the viewer's time zone.

import { h } from '../dom.js';
import { count, duration, moment, number, span } from '../format.js';
import { sum, toBars } from '../model/jobs.js';

const height = 100;
const gap = 0.15;

// A single failure among thousands of successes must stay visible.
const minHeight = 2.5;

// These count events, not jobs: a job that is retried by hand can fail again.
const outcomes = [['good', 'succeeded', 'success', 'successes'], ['busy', 'retried', 'retry', 'retries'], ['bad', 'failed', 'failure']];

const mean = (bar, name) => bar.attempts ? bar[name] / bar.attempts : 0;

/** Renders a report's charts. */
export function charts(report, { hasTimes } = {}) {
  const { step, bars } = toBars(report);
  const total = sum(report.periods);
  const ended = outcomes.map(([kind, name, ...nouns]) => ({ kind, text: count(total[name], ...nouns), value: (bar) => bar[name] }));
  const time = (title, name, more) => chart(title, bars, duration, [{
    kind: 'plain', text: total.attempts ? `mean ${duration(mean(total, name))}${more}` : 'no jobs have run', value: (bar) => mean(bar, name),
  }], (bar) => `mean ${duration(mean(bar, name))} over ${count(bar.attempts, 'attempt')}`);
  return h('div', { class: 'charts' },
    chart(`Jobs per ${step === 60_000 ? 'minute' : span(step)}`, bars, number, ended,
      (bar) => outcomes.map(([, name, ...nouns]) => count(bar[name], ...nouns)).join(', ')),
    chart('Waiting jobs', bars, number, [{ kind: 'plain', text: `peak ${number(total.waiting)}`, value: (bar) => bar.waiting }],
      (bar) => `peak ${number(bar.waiting)}`),
    hasTimes && [time('Wait time', 'waitedMs', ''), time('Duration', 'durationMs', `, longest ${duration(total.maxDurationMs)}`)]);
}

function chart(title, bars, format, series, describe) {
  const top = Math.max(0, ...bars.filter((bar) => bar.isKnown).map((bar) => series.reduce((total, { value }) => total + value(bar), 0)));
  const column = (bar, x) => {
    let y = height;
    const part = ({ kind, value }) => {
      const size = Math.max(minHeight, value(bar) / top * (height - 2 * minHeight));
      y -= size;
      return h('rect', { class: kind, x: x + gap, y: y.toFixed(1), width: 1 - 2 * gap, height: size.toFixed(1) });
    };
    return h('g', null,
      h('title', null, `${moment(bar.at)}: ${bar.isKnown ? describe(bar) : 'no data'}`),
      h('rect', { class: bar.isKnown ? 'known' : 'unknown', x, y: 0, width: 1, height }),
      bar.isKnown && series.filter(({ value }) => value(bar) > 0).map(part));
  };
  const label = (bar) => h('span', null, moment(bar.at).replace(/:\d\d$/, '').replace(/, \d{4},?/, ''));
  return h('figure', null,
    h('figcaption', null, h('h3', null, title),
      h('span', { class: 'legend' },
        series.map(({ kind, text }) => h('span', { class: kind === 'plain' ? null : `state ${kind}` }, text)),
        !bars[0].isKnown && h('span', null, 'gray: no data'))),
    h('div', { class: 'plot', 'aria-hidden': 'true' },
      h('span', null, top > 0 && format(top)),
      h('svg', { class: 'chart bars', viewBox: `0 0 ${bars.length} ${height}`, preserveAspectRatio: 'none' }, bars.map(column))),
    h('div', { class: 'axis', 'aria-hidden': 'true' }, label(bars[0]), label(bars[Math.floor(bars.length / 2)]), h('span', null, 'now')));
}
