// SPDX-License-Identifier: Apache-2.0
// Formats numbers, sizes and times for display.

const numbers = new Intl.NumberFormat('en');
const days = new Intl.DateTimeFormat('en', { dateStyle: 'medium', timeStyle: 'medium', hourCycle: 'h23' });
const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Formats a number: 2,000. */
export const number = (value) => numbers.format(value);

/** Formats a number with its noun: "1 task", "2,000 tasks". */
export const count = (value, noun, plural = noun + 's') => `${numbers.format(value)} ${value === 1 ? noun : plural}`;

/** Formats a byte count: 1.5 GiB. */
export function bytes(value) {
  let unit = 0;
  while (value >= 1023.5 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${value < 10 && unit > 0 ? Math.round(value * 10) / 10 : Math.round(value)} ${units[unit]}`;
}

/** Formats a CPU count: 0.25, 1.5, 12. */
export const processors = (value) => value < 10 ? String(Math.round(value * 100) / 100) : numbers.format(Math.round(value));

/** Formats a fraction as a percentage: 0.256 is "26 %". */
export const percent = (part) => `${Math.round(part * 100)} %`;

/** Turns a reason into a sentence. A leading name keeps its case. */
export const sentence = (text) => text.replace(/^(the|its?|no) /, (word) => word[0].toUpperCase() + word.slice(1)).replace(/\.?$/, '.');

/** Formats a time span: "5 s", "3 min", "2 h 5 min", "12 days". */
export function span(milliseconds) {
  const seconds = Math.max(0, Math.round(milliseconds / 1000));
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return minutes % 60 ? `${hours} h ${minutes % 60} min` : `${hours} h`;
  const whole = Math.floor(hours / 24);
  return whole < 730 ? `${whole} days` : `${Math.floor(whole / 365)} years`;
}

/** Formats a job's run or wait time: "12 ms", "1.4 s", "3 min 5 s", "2 h 5 min". */
export function duration(milliseconds = 0) {
  if (milliseconds < 999.5) return `${Math.round(milliseconds)} ms`;
  if (milliseconds < 9950) return `${(milliseconds / 1000).toFixed(1)} s`;
  const seconds = Math.round(milliseconds / 1000);
  return seconds > 60 && seconds < 600 && seconds % 60 ? `${Math.floor(seconds / 60)} min ${seconds % 60} s` : span(milliseconds);
}

/** Formats a past time: "3 min ago". */
export function ago(time, now = Date.now()) {
  const passed = now - new Date(time).getTime();
  return passed < 1500 ? 'now' : `${span(passed)} ago`;
}

/** Formats a future time: "in 3 min". */
export const until = (time, now = Date.now()) => `in ${span(new Date(time).getTime() - now)}`;

/** Formats a date and time in the browser's time zone. */
export const dateTime = (time) => days.format(new Date(time));

/** Formats a time compactly in the browser's time zone: "today 03:30:00", "yesterday 03:30:00". */
export function moment(time, now = new Date()) {
  const at = new Date(time);
  const distance = Math.round((new Date(at).setHours(0, 0, 0, 0) - new Date(now).setHours(0, 0, 0, 0)) / 86_400_000);
  const day = { [-1]: 'yesterday', 0: 'today', 1: 'tomorrow' }[distance];
  return day ? `${day} ${at.toTimeString().slice(0, 8)}` : dateTime(at);
}

/** Formats a log timestamp: 14:03:07.250, or 12-31 14:03:07.250 for earlier days. */
export function clock(time, now = new Date()) {
  const at = new Date(time);
  const two = (value) => String(value).padStart(2, '0');
  const date = at.toDateString() === now.toDateString() ? '' : `${two(at.getMonth() + 1)}-${two(at.getDate())} `;
  return `${date}${two(at.getHours())}:${two(at.getMinutes())}:${two(at.getSeconds())}.${String(at.getMilliseconds()).padStart(3, '0')}`;
}

/** Joins words: "a, b and c". */
export const list = (words) => words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;

/** Natural sort order: node-2 before node-10. */
export const byName = new Intl.Collator('en', { numeric: true }).compare;
