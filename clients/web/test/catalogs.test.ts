// The texts in the source, their translations, and the formats of each language.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { afterEach, test } from 'node:test'
import { CatbirdError } from '@catbird/client'
import ts from '@typescript/typescript6'
import { noteDevices } from '../src/text/devicenames.js'
import { describe } from '../src/text/errors.js'
import { countMembers, deviceName, formatDate, formatList, formatSize, formatTimer } from '../src/text/format.js'
import { ENGLISH, LANGUAGES, pickLanguage } from '../src/text/languages.js'
import { wordSummary } from '../src/text/summary.js'
import { setLanguage, t, type Catalog } from '../src/text/translate.js'
import { isTextCall, nodesOf, placeholdersOf, problemsIn, sourceFiles, sourceTexts } from '../texts-check.js'

/** Strings that look like texts, and are the same in every language. */
const UNTRANSLATED = [
  'Catbird',
  'Device ',
  'Recovery code of ',
  'Android',
  'Closed',
  'Backspace',
  'Enter',
  'Escape',
  'Tab',
  'End',
  'Files',
  'Notification',
  ...LANGUAGES.map(({ name }) => name),
]

afterEach(() => setLanguage({ tag: ENGLISH, catalog: {} }))

function looksLikeText(node: ts.Node): boolean {
  if (!(ts.isJsxText(node) || ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node))) return false
  if (isTextCall(node.parent) || UNTRANSLATED.includes(node.text)) return false
  const isLabel = ts.isJsxAttribute(node.parent) && /label$|title|placeholder|alt/.test(node.parent.name.getText())
  return (ts.isJsxText(node) || isLabel ? /\p{L}/u : /^[ .“]*([A-Z][a-z]+\b|A )|[a-z] [a-z]+[.?…]$/).test(node.text)
}

/** A text must be a literal, get its values, and wait until a language is set. */
function isBadCall(node: ts.Node): boolean {
  if (!isTextCall(node)) return false
  const [text, values] = node.arguments
  if (!text || !ts.isStringLiteral(text)) return true
  if (!ts.findAncestor(node, ts.isFunctionLike) && node.getSourceFile().fileName !== 'src/main.tsx') return true
  const { shown, choosing } = placeholdersOf(text.text)
  if (values && !ts.isObjectLiteralExpression(values)) return false
  const given = [
    node.expression.getText() === 'rich' && 'b',
    ...(values?.properties.map(({ name }) => name?.getText()) ?? []),
  ]
  return [...shown, ...choosing].some(name => !given.includes(name.replace(/[<>]/g, '')))
}

const faultsIn = (file: string, source?: string) =>
  nodesOf(file, source)
    .filter(node => looksLikeText(node) || isBadCall(node))
    .map(node => `${file}: ${node.getText()}`)

test('every text in the source goes through a catalog', () => {
  assert.deepEqual(
    sourceFiles().flatMap(file => faultsIn(file)),
    [],
  )
  for (const source of [
    '<p>edited</p>',
    '<a title="more" />',
    'toast("Not sent.")',
    'toast(`${name} has left.`)',
    '() => t(text)',
    '() => t("Hello {name}", { who })',
    'const EARLY = t("Hello")',
  ])
    assert.equal(faultsIn('example.tsx', source).length, 1, source)
})

test('each language has a catalog with the right placeholders, which may lack texts', context => {
  const files = LANGUAGES.filter(({ tag }) => tag !== ENGLISH).map(({ tag }) => `${tag}.json`)
  assert.deepEqual(readdirSync('src/text/catalogs').sort(), files.sort())
  const texts = [...sourceTexts()]
  for (const file of files) {
    const catalog = JSON.parse(readFileSync(`src/text/catalogs/${file}`, 'utf8')) as Record<string, string>
    assert.deepEqual(problemsIn(catalog), [], file)
    context.diagnostic(`${file} lacks ${texts.filter(text => !catalog[text]).length} of ${texts.length} texts`)
  }
})

test('a translation may drop a plural, but no placeholder or tag', () => {
  const text = '<b>{name}</b> has {count, plural, one {# file} other {# files}}'
  assert.deepEqual(problemsIn({ [text]: '{count} <b>{name}</b>' }), [])
  for (const wrong of [
    '<b>{name}</b>',
    '{name} {count}',
    '<b>{nom}</b> {count}',
    "<b>{name}</b> d'{count}",
    '<b>{name} {count}',
    '<b>{name}</b> {n, plural, other {{count}}}',
  ])
    assert.equal(problemsIn({ [text]: wrong }).length, 1, wrong)
})

test('a missing or broken translation is English, with English plurals', context => {
  context.mock.method(console, 'warn', () => undefined)
  setLanguage({ tag: 'ja', catalog: { Yes: 'はい', No: '', 'Hi {name}': '{nom}' } })
  assert.deepEqual([t('Yes'), t('No'), countMembers(1)], ['はい', 'No', '1 member'])
  assert.equal(t('Hi {name}', { name: "<b>{x}'" }), "Hi <b>{x}'")
})

test('the choice goes before the browser’s languages, and dates keep their region', () => {
  assert.deepEqual(pickLanguage('', ['nl', 'de-AT', 'en']), { tag: 'de', dates: 'de-AT', digits: 'de-AT' })
  assert.deepEqual(pickLanguage('', ['pt-PT']), { tag: 'pt-BR', dates: 'pt-PT', digits: 'pt-PT' })
  assert.deepEqual(pickLanguage('ja', ['de']), { tag: 'ja', dates: 'ja-u-hc-h23', digits: 'de' })
  assert.equal(pickLanguage('en', ['de', 'en-US@posix', 'en-GB']).dates, 'en-GB-u-hc-h23')
  for (const preferred of [[], ['nl'], ['en-GB', 'de']])
    assert.deepEqual(pickLanguage('xx', preferred), { tag: 'en', dates: undefined, digits: undefined })
})

test('a choice changes the words of dates, but neither the clock nor the order of digits', () => {
  const shown = (chosen: string, preferred: string[]) => {
    setLanguage({ ...pickLanguage(chosen, preferred), catalog: {} })
    const styles = ['clock', 'short', 'dayOfMonth'] as const
    return styles.map(style => formatDate('2026-03-01T19:00', style).replace(/\s/g, ' '))
  }
  assert.deepEqual(shown('en', ['de-DE', 'de', 'en-US', 'en']), ['19:00', '01.03.26', 'March 1'])
  assert.deepEqual(shown('ja', ['es-MX']), ['午後7:00', '01/03/26', '3月1日'])
})

test('the name that a browser has got is translated, and any other stays', () => {
  setLanguage({ tag: 'ja', catalog: { '{browser} on {system}': '{system}の{browser}' } })
  const devices = noteDevices(['Chrome on Android', 'Bot on duty'].map(name => ({ deviceId: name, name })))
  assert.deepEqual(
    devices.map(({ deviceId }) => deviceName(deviceId)),
    ['AndroidのChrome', 'Bot on duty'],
  )
})

test('dates, lists, sizes and durations follow the language', () => {
  const inLanguage = (tag: string) => {
    setLanguage({ tag, dates: tag, catalog: {} })
    return [formatDate('2026-03-01T12:00', 'long'), formatList(['a', 'b']), formatSize(1_500_000), formatTimer(5400)]
      .join('|')
      .replace(/\s/g, ' ')
  }
  assert.equal(inLanguage('en'), 'March 1, 2026|a and b|1.5 MB|90 minutes')
  assert.equal(inLanguage('de'), '1. März 2026|a und b|1,5 MB|90 Minuten')
  assert.equal(inLanguage('fr'), '1 mars 2026|a et b|1,5 Mo|90 minutes')
})

/** The codes that the client handles itself, or that only a bug causes. They get the general sentence. */
const INTERNAL = `AuthenticationRequired BackupConflict BookmarkNotFound Closed ConvoAlreadyExists DirectConvoExists
  EpochMismatch ExpirationTooFar ExpiredToken GroupBroken GroupInfoNotFound HandlerFailed IdempotencyConflict
  InvalidCipherSuite InvalidCursor InvalidEpochRange InvalidKeyPackage InvalidMessage InvalidRequest InvalidToken
  MethodNotFound ProfileMissing PublicStateNotFound PushEnded PushKeyChanged PushNotRenewed ReplayDetected TimedOut
  TooManyDids TooManyKeyPackages Unexpected UnknownDeviceKey UnknownField WelcomeNotFound`.split(/\s+/)

test('every error code has a translated text, and no error shows a message that is meant for developers', context => {
  context.mock.method(console, 'warn', () => undefined)
  const codesIn = (file: string, row: RegExp) => [...readFileSync(file, 'utf8').matchAll(row)].map(found => found[1]!)
  const codes = new Set([
    ...codesIn('../typescript/src/base/errors.ts', /^ {2}\| '(\w+)'/gm),
    ...codesIn('../../docs/api.md', /^\| \d{3} `(\w+)`/gm),
  ])
  const errors = [...codes].map(code => new CatbirdError(code, 'Raw text.'))
  const general = describe(new TypeError('Raw text.'))
  assert.deepEqual(
    [new Error('raw text'), new DOMException('Raw text.'), undefined].map(describe),
    Array(3).fill(general),
  )
  assert.deepEqual(errors.flatMap(error => (describe(error) === general ? error.code : [])).sort(), INTERNAL)
  const english = errors.map(describe)
  assert.doesNotMatch(english.join(), /Raw/)
  for (const { tag } of LANGUAGES.filter(({ tag }) => tag !== ENGLISH)) {
    setLanguage({ tag, catalog: JSON.parse(readFileSync(`src/text/catalogs/${tag}.json`, 'utf8')) as Catalog })
    assert.deepEqual(
      errors.filter((error, i) => describe(error) === english[i]).map(({ code }) => code),
      [],
      tag,
    )
  }
  assert.equal(describe(new Error('できません。')), 'できません。')
})

test('a summary has the start of the text, or else the files', () => {
  assert.equal(wordSummary({ text: '\n1\n2\n3\n4\n5', files: 1 }), '1\n2\n3\n4…')
  assert.equal(wordSummary({ text: ' ', files: 2, fileKind: 'image' }), '2 photos')
  assert.equal(wordSummary({ text: '' }), 'A message')
})
