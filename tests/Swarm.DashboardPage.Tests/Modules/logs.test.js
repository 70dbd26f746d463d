// SPDX-License-Identifier: Apache-2.0
import { plain, split } from '/page/scripts/model/ansi.js';
import { LogLines } from '/page/scripts/model/logLines.js';
import { equal } from './equal.js';

const at = (seconds, text) => ({ time: `2026-12-20T10:15:${String(seconds).padStart(2, '0')}+00:00`, text });
const texts = (log) => log.lines.map((line) => line.text).join('');

export default {
  'orders lines by time, and keeps the order of equal times'() {
    const log = new LogLines(10);
    for (const line of [at(5, 'c'), at(1, 'a'), at(9, 'e'), at(5, 'd'), at(2, 'b')]) log.add(line);
    equal('abcde', texts(log));
  },

  'returns the line after the new one'() {
    const log = new LogLines(10);
    log.add(at(5, 'b'));
    equal(['b', null], [log.add(at(1, 'a')).next.text, log.add(at(6, 'c')).next]);
  },

  'removes the oldest line when it is full'() {
    const log = new LogLines(2);
    equal([null, null, 'a'], [at(1, 'a'), at(2, 'b'), at(3, 'c')].map((line) => log.add(line).dropped?.text ?? null));
    equal(['bc', 'x'], [texts(log), log.add(at(0, 'x')).dropped.text]);
  },

  'adds lines without a time at the end'() {
    const log = new LogLines(10);
    for (const line of [at(5, 'a'), { text: 'b' }, at(9, 'c')]) log.add(line);
    equal('abc', texts(log));
  },

  'reads colors'() {
    equal([{ text: 'a', style: '' }, { text: 'b', style: 'bold color-1' }, { text: 'c', style: 'color-12' }, { text: 'd', style: '' }],
      split('a\x1b[1;31mb\x1b[0;94mc\x1b[md'));
  },

  'reads colors with more than one number'() {
    equal(['color-9', '', 'color-2'], split('\x1b[38;5;9ma\x1b[38;2;1;2;3mb\x1b[48;5;31;32mc').map((part) => part.style));
  },

  'removes all other sequences'() {
    equal('progress 50 %\tdone', plain('\x1b]0;title\x07\x1b[2K\x1b[?25lprogress\x1b[K 50 %\t\x1b(Bdone\r'));
  },
};
