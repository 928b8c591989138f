// The conversion of webhooks into texts.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { textOf } from '../src/cli/payloads.js'
import { withoutOverwritten } from '../src/cli/terminal.js'
import { Random } from './simulation/random.js'

const [FORM, JSON_TYPE] = ['application/x-www-form-urlencoded', 'application/json']
const convert = (body: string, type?: string) => textOf(Buffer.from(body), type)
const fromJson = (body: unknown) => convert(JSON.stringify(body), JSON_TYPE)

test('the bodies of webhooks become texts', () => {
  const slack = JSON.stringify({ text: 'a &lt; b &amp;amp; <https://example.org/?a&amp;b|log> <https://example.org>' })
  const shown = 'a < b &amp; log (https://example.org/?a&b) https://example.org'
  for (const [body = '', type, expected] of [
    ['50% of a+b=c\r\n', FORM, '50% of a+b=c'],
    [slack, JSON_TYPE, shown],
    [slack, FORM, shown],
    [new URLSearchParams({ token: 'secret', payload: slack }).toString(), FORM, shown],
    ['{"text":"\\u001b[1mx"}', 'text/plain', 'x'],
    ['text=a+%C3%BC', FORM, 'a ü'],
    ['text=Gr%F6%DFe', `${FORM}; charset=ISO-8859-1`, 'Größe'],
    ['text=build & test failed', FORM, 'build & test failed'],
    ['text=C++ is at 5%&state=failed', FORM, 'C++ is at 5%\nstate: failed'],
    ['see https://example.org/?a=1&text=2', FORM, 'see https://example.org/?a=1&text=2'],
    ['failed\rok', undefined, 'failed\nok'],
    ['{"text":"Full","alerts":[{"host":"db"}],"ok":false}', JSON_TYPE, 'Full\nalerts: [{"host":"db"}]\nok: false'],
    ['{"text":"a","content":"a","channel":"#ops"}', JSON_TYPE, 'a'],
    ['{"text":"a","blocks":[{"text":{"text":"a"}},{"fields":[{"text":"b"}]}]}', JSON_TYPE, 'a\nb'],
    [
      '{"attachments":[{"fields":[{"title":"a","value":1.10},{"title":"b"},{"value":12345678901234567890}]}]}',
      JSON_TYPE,
      'a: 1.10\nb\n12345678901234567890',
    ],
    ['{"attachments":[{"title":"a","text":"b","fallback":"b"},{"fallback":"d"}]}', JSON_TYPE, 'a\nb\nd'],
    [
      '{"alerts":[{"status":"firing","labels":{},"annotations":{"message":"m","value":"9"},"generatorURL":"u"}]}',
      JSON_TYPE,
      '🔥 Firing\nm\nvalue=9\nu',
    ],
    [
      '{"alerts":[{"status":"resolved","labels":{"alertname":"Down","job":"db"}},null],"truncatedAlerts":2}',
      JSON_TYPE,
      '✅ Resolved: Down\njob=db\n\nand 2 more',
    ],
    ['null', undefined, 'null'],
  ])
    assert.equal(convert(body, type), expected)
})

test("Slack's markup becomes readable, and nothing else changes", () => {
  for (const [text, expected = text] of [
    ['<!here> <#C1|ops> :warning: <@U1> <@U2|bob>', '@here #ops ⚠️ @U1 @bob'],
    ['<!subteam^S1|@oncall> at <!date^1^{time}|noon> :fire::x:', '@oncall at noon 🔥❌'],
    ['root:x:0:0 Foo::bug::Bar `:x:` https://example.org/:key: :unknown: 12:30:45'],
    ['List<String> <!DOCTYPE html> a < b | c > d <nil>'],
  ])
    assert.equal(fromJson({ text }), expected)
  const elements = [
    { type: 'broadcast', range: 'here' },
    { type: 'text', text: ' &lt; is ' },
    { type: 'link', text: 'down', url: 'https://example.org' },
    { type: 'emoji', name: 'fire' },
  ]
  const blocks = [{ type: 'rich_text', elements: [{ type: 'rich_text_section', elements }] }]
  assert.equal(fromJson({ blocks }), '@here &lt; is down (https://example.org)🔥')
})

test('a body without a text, or in another charset than it states, is refused with the cause', () => {
  const github = new URLSearchParams({ payload: '{"ref":"refs/heads/main","commits":[{"message":"x"}]}' }).toString()
  for (const [body = '', type] of [[github, FORM], ['{"text":', JSON_TYPE], ['{"ref":"main"}', JSON_TYPE], [' \r\n']])
    assert.throws(() => convert(body, type), { status: 400, message: /plain text, .* Slack or Alertmanager/ })
  const [latin1, utf16] = [Buffer.from('Größe', 'latin1'), Buffer.from('\ufeffsize', 'utf16le')]
  assert.equal(textOf(latin1, 'text/plain; charset="ISO-8859-1"'), 'Größe')
  assert.equal(textOf(utf16, 'text/plain; charset=utf-16'), 'size')
  for (const [body, type] of [
    [latin1, 'text/plain'],
    [utf16, 'text/plain'],
    [utf16.subarray(2), 'text/plain'],
    [Buffer.from(utf16).swap16(), 'text/plain; charset=utf-16'],
    [Buffer.from('text=Gr%F6%DFe'), FORM],
  ] as const)
    assert.throws(() => textOf(body, type), { status: 400, message: /charset/ })
  assert.throws(() => convert('x', 'text/plain; charset=nonsense'), { status: 415 })
})

test('every text of a random payload is in the message, in order, and no other', () => {
  for (let seed = 1; seed <= 500; seed++) {
    const random = new Random(String(seed))
    const expected: string[] = []
    const word = (from = ['failed', 'ok', 'staging', 'Größe']) => expected[expected.push(random.pick(from)!) - 1]
    const unique = () => word([`w${String(expected.length)}`]) // A fallback is left out if it only repeats a line.
    const maybe = <T>(make: () => T) => (random.pick([true, true, false]) ? make() : undefined)
    const some = <T>(make: () => T) => Array.from({ length: random.pick([0, 1, 2, 6])! }, make)
    const text = () => ({ type: random.pick(['mrkdwn', 'plain_text']), text: word(), emoji: true })
    const button = () => ({ type: 'button', text: text(), url: maybe(word), action_id: 'id', style: 'danger' })
    const section = () => ({
      type: 'rich_text_section',
      elements: some(() => ({ type: 'text', text: `${String(word())} ` })),
    })
    const block = (): object =>
      random.pick<() => object>([
        () => ({ type: 'section', text: maybe(text), fields: some(text), accessory: maybe(button), block_id: 'id' }),
        () => ({ type: 'context', elements: some(text) }),
        () => ({ type: 'actions', elements: some(button) }),
        () => ({ type: 'image', title: maybe(text), alt_text: word(), image_url: word() }),
        () => ({ type: 'rich_text', elements: [{ type: 'rich_text_list', elements: some(section) }] }),
        () => ({ type: 'table', rows: some(() => some(() => ({ type: 'raw_text', text: word() }))) }),
      ])!()
    const words = (...keys: string[]) => Object.fromEntries(keys.map(key => [key, maybe(word)]))
    const attachment = () => ({
      ...words('pretext', 'author_name', 'author_link', 'title', 'title_link', 'text'),
      fields: some(() => ({ ...words('title', 'value'), short: true })),
      blocks: maybe(() => some(block)),
      footer: maybe(word),
      actions: some(() => ({ type: 'button', name: 'id', ...words('text', 'url') })),
      fallback: maybe(unique),
      color: 'danger',
    })
    const alert = () => {
      expected.push('🔥', 'Firing')
      const [alertname, annotations] = [word(), words('summary', 'description', 'message')]
      const labels = { alertname, [String(word())]: word() }
      return { status: 'firing', annotations, labels, generatorURL: maybe(word), fingerprint: 'id' }
    }
    const payload =
      seed % 4
        ? { text: unique(), blocks: some(block), attachments: some(attachment) }
        : { alerts: [alert(), ...some(alert)] }
    // Senders write the keys in any order.
    const reversed = (_: string, value: unknown) =>
      seed % 2 && value?.constructor === Object ? Object.fromEntries(Object.entries(value).reverse()) : value
    const body = JSON.stringify(payload, reversed)
    assert.deepEqual(convert(body, JSON_TYPE).split(/[\s:=,]+/), expected, `seed ${String(seed)}: ${body}`)
  }
})

test('the time is linear for every input', () => {
  const pieces = [
    '\r',
    '\x1b',
    '\x1b[',
    '\x1b]',
    ';',
    '<',
    '<a://',
    '|',
    ':',
    ':a-:',
    '`',
    '%',
    '%41',
    'a=&',
    '[',
    ' ',
    '\n',
  ]
  const start = process.cpuUsage()
  for (const piece of pieces) {
    const text = `a${piece.repeat(200_000 / piece.length)}b`
    for (const body of [text, `\x1b[${text}`, `text=${text.slice(0, 50_000)}`, JSON.stringify({ text })])
      convert(body, FORM)
    withoutOverwritten(`${text}\n`)
  }
  const depth = 1000
  convert(`{"blocks":${'['.repeat(depth)}${'{"text":"a"},'.repeat(15_000)}0${']'.repeat(depth)}}`, JSON_TYPE)
  assert.throws(() => convert('['.repeat(100_000) + ']'.repeat(100_000), JSON_TYPE), { status: 400 })
  // With quadratic time, a single input of this size takes a minute.
  assert(process.cpuUsage(start).user < 10e6)
})
