import { expect, test } from 'vitest';
import { dayOf, endOf, lastDayOf, startOf } from './days';

test.each([
  ['Europe/Paris', '2027-03-28', '2027-03-27T23:00Z', '2027-03-28T22:00Z'],
  ['Asia/Kathmandu', '2027-01-01', '2026-12-31T18:15Z', '2027-01-01T18:15Z'],
  ['Pacific/Kiritimati', '2027-01-01', '2026-12-31T10:00Z', '2027-01-01T10:00Z'],
  ['America/Sao_Paulo', '2018-11-04', '2018-11-04T03:00Z', '2018-11-05T02:00Z'],
])('a day begins and ends at midnight in %s', (zone, day, start, end) => {
  expect([startOf(day, zone), endOf(day, zone)]).toEqual([Date.parse(start), Date.parse(end)]);
  expect([dayOf(Date.parse(start), zone), lastDayOf(Date.parse(end), zone)]).toEqual([day, day]);
});

test('an empty field is no time', () => {
  expect([startOf(''), endOf(''), dayOf(null), lastDayOf(null)]).toEqual([null, null, '', '']);
});
