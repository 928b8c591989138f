// Generates docs/typescript.md from the doc comments of the exports, and fails if the page is stale.
// `npm run reference` writes the page. It runs this file without a build, so the file imports only packages.
//
// reference.md.in is the page's outline. A third-level heading with names in code gets those exports, and a line such
// as `@Conversation post send` gets those members of a class. Everything else is copied.
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import ts from '@typescript/typescript6'

const PAGE = '../../docs/typescript.md'
const OUTLINE = 'reference.md.in'
const FIRST_LINE = `<!-- generated from the doc comments and ${OUTLINE}: cd clients/typescript && npm run reference -->`
const ENTRY_POINTS = ['index', 'node', 'push', 'archive', 'backup', 'atproto']
/** Words that look like names in the code, but are prose. */
const PROSE = /^([KMG]iB|IndexedDB|JavaScript|QuickTime|WebM|WebP|PDSes)$/
/** Types that too many signatures have for a link after each. */
const EVERYWHERE = ['Catbird', 'Conversation', 'Options']

type Named = ts.NamedDeclaration & { type?: ts.TypeNode; questionToken?: ts.Node; initializer?: ts.Expression }

const codeIn = (text: string) => Array.from(text.matchAll(/`([^`\n]+)`/g), ([, code = '']) => code)
const nameOf = (node: Named) => node.name?.getText() ?? 'constructor'
const isValue = (node: ts.Node): boolean => ts.isFunctionDeclaration(node) || ts.isVariableDeclaration(node)
const isOfEngine = (node: ts.Node) => node.getSourceFile().fileName.endsWith('mls/engine.ts')
const hasFlag = (node: Named, flag: ts.ModifierFlags) => (ts.getCombinedModifierFlags(node) & flag) !== 0

function commentOf(node: ts.Node): string {
  const owner = ts.isVariableDeclaration(node) ? node.parent.parent : node
  const before = owner.getSourceFile().text.slice(owner.pos, owner.getStart())
  const [, text = ''] = /\/\*\*((?:(?!\/\*\*).)*)\*\/\s*$/s.exec(before) ?? []
  return text.replace(/\n *\*? *(- )?/g, (_, item?: string) => (item ? '\n- ' : ' ')).trim()
}

function membersOf(node: ts.Node | undefined): Named[] {
  if (!node || !(ts.isInterfaceDeclaration(node) || ts.isClassDeclaration(node) || ts.isTypeLiteralNode(node)))
    return []
  const isProperty = (parameter: ts.ParameterDeclaration) =>
    ts.isParameterPropertyDeclaration(parameter, parameter.parent)
  const all = [...node.members].flatMap<Named>(m =>
    ts.isConstructorDeclaration(m) ? [...m.parameters.filter(isProperty), m] : [m],
  )
  return all.filter(
    m => !nameOf(m).startsWith('#') && !hasFlag(m, ts.ModifierFlags.Private) && !commentOf(m).includes('@internal'),
  )
}

function readExports() {
  // Without libraries and dependencies, this takes a fraction of the time of a build.
  const files = readdirSync('src', { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.ts'))
  const options = { module: ts.ModuleKind.NodeNext, noLib: true, noResolve: true, types: [] }
  const program = ts.createProgram(
    files.map(name => `src/${name}`),
    options,
  )
  const checker = program.getTypeChecker()
  const declarationOf = (symbol?: ts.Symbol): Named | undefined =>
    (symbol && symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol)?.declarations?.[0]
  const exports = new Map<string, Named>()
  for (const name of ENTRY_POINTS) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(`src/${name}.ts`)!)!
    for (const symbol of checker.getExportsOfModule(module)) exports.set(symbol.name, declarationOf(symbol)!)
  }
  return { checker, exports, declarationOf }
}

function render({ checker, exports, declarationOf }: ReturnType<typeof readExports>, outline: string): string {
  const slug = (heading: string) => heading.toLowerCase().replace(/[`,]/g, '').replaceAll(' ', '-')
  const sections = new Map<string, string>()
  for (const [, heading = ''] of outline.matchAll(/^### (`.*)/gm))
    for (const name of codeIn(heading)) sections.set(name, heading)
  const printed = new Set<Named>()
  let section: string | undefined

  const isElsewhere = (name: string) => sections.has(name) && sections.get(name) !== section
  const code = (text: string) => {
    const name = text.replace(/(\(\)|\[\])$/, '')
    if (!isElsewhere(name)) return `\`${text}\``
    // A type has a heading of its own, unless a chapter takes that anchor.
    const hasAnchor = !isValue(exports.get(name)!) && !outline.includes(`\n## ${name}\n`)
    return `[\`${text}\`](#${slug(hasAnchor ? name : sections.get(name)!)})`
  }
  /** Comments name functions and errors without backticks. */
  const prose = (node: ts.Node) =>
    commentOf(node).replace(/`([^`]+)`|\b\w+(?:\.\w+)*(?:\(\))?/g, (word, quoted?: string) =>
      quoted || (/\(\)|[a-z]\.?[A-Z]|[A-Z]_|^[A-Z]\w+\.[a-z]/.test(word) && !PROSE.test(word))
        ? code(quoted ?? word)
        : word,
    )
  const seeAlso = (signature: string, text: string) => {
    const names = [...new Set(signature.match(/\b[A-Z]\w+/g))].filter(
      name => isElsewhere(name) && !EVERYWHERE.includes(name),
    )
    const links = names.map(code).filter(link => !text.includes(link))
    return links.length ? `${text}${text.includes('\n') ? '\n\n' : ' '}See ${links.join(', ')}.`.trim() : text
  }

  /** Returns the types that a declaration uses, but that the package does not export. */
  function privateTypesIn(node: ts.Node): Named[] {
    const found =
      ts.isTypeReferenceNode(node) &&
      !exports.has(node.typeName.getText()) &&
      declarationOf(checker.getSymbolAtLocation(node.typeName))
    const types =
      found && (ts.isTypeAliasDeclaration(found) || ts.isInterfaceDeclaration(found)) ? [found as Named] : []
    node.forEachChild(child => void types.push(...privateTypesIn(child)))
    return types
  }
  function typeOf(node: Named): string {
    if (!node.type) {
      const type = ts.isFunctionLike(node)
        ? checker.getSignatureFromDeclaration(node)!.getReturnType()
        : checker.getTypeAtLocation(node)
      assert.ok(
        !(type.flags & ts.TypeFlags.Any),
        `${nameOf(node.parent as Named)} ${nameOf(node)} needs an explicit type`,
      )
      return checker.typeToString(type)
    }
    return onOneLine(node.type)
  }
  /** Spells out the short types that are not exported. */
  function onOneLine(type: ts.Node): string {
    let text = type.getText().replace(/\s*\/\*\*.*?\*\//gs, '')
    for (const alias of privateTypesIn(type))
      if (alias.type && !/\n|typeof/.test(alias.getText()))
        text = text.replace(new RegExp(`\\b${nameOf(alias)}\\b`), alias.type.getText())
    return text
      .replace(/\s*\n\s*(?=[|}])|(?<=[{(<,])\n\s*/g, ' ')
      .replace(/\n\s*/g, '; ')
      .replace(/^\| /, '')
  }
  function signatureOf(call: ts.SignatureDeclaration): string {
    const parameters = call.parameters.map((p, i) => {
      // A destructured parameter has no name. The first one is named after its type.
      const isOptions = i > 0 || p.initializer
      const unnamed = isOptions
        ? nameOf(call.parameters[0]!) === 'options'
          ? 'more'
          : 'options'
        : (/Poll|Content/.exec(typeOf(p))?.[0].toLowerCase() ?? 'info')
      const name = ts.isIdentifier(p.name) ? p.name.text : unnamed
      return `${p.dotDotDotToken ? '...' : ''}${name}${p.questionToken || p.initializer ? '?' : ''}: ${typeOf(p)}`
    })
    const generics = call.typeParameters ? `<${call.typeParameters.map(onOneLine).join(', ')}>` : ''
    return `${generics}(${parameters.join(', ')})${ts.isConstructorDeclaration(call) ? '' : `: ${typeOf(call)}`}`
  }

  function item(node: Named): string {
    printed.add(node)
    const [text, parent] = [prose(node), nameOf(node.parent as Named)]
    const needsComment =
      ts.isMethodDeclaration(node) || exports.get(nameOf(node)) === node || /^(Gap|ConversationInfo)$/.test(parent)
    assert.ok(text || !needsComment, `${nameOf(node)} in ${node.getSourceFile().fileName} has no comment`)
    const name = `${hasFlag(node, ts.ModifierFlags.Static) ? `${parent}.` : ''}${nameOf(node)}${node.questionToken ? '?' : ''}`
    const call = node.initializer ?? node
    const indented = (lines: string) => `- ${lines.replace(/\n(?=.)/g, '\n  ')}`
    if (ts.isFunctionLike(call) && !ts.isGetAccessor(call)) {
      const signature = signatureOf(call)
      return indented([`**\`${name}\`**\`${signature}\``, seeAlso(signature, text)].filter(Boolean).join('\\\n'))
    }
    const fields = membersOf(node.type).some(commentOf) ? membersOf(node.type).map(item) : []
    const type = fields.length ? 'object' : typeOf(node)
    const head = `**\`${name}\`** (${code(type)})`
    return indented(
      [[head, code(type).startsWith('[') ? text : seeAlso(type, text)].filter(Boolean).join(': '), ...fields].join(
        '\n',
      ),
    )
  }

  function describeType(node: Named, isAlone: boolean): string {
    printed.add(node)
    const title = isAlone ? '' : `#### \`${nameOf(node)}\``
    let body: string[]
    if (nameOf(node) === 'ClientErrorCode') {
      const errors = node.getSourceFile().text.matchAll(/^ {2}\| '(\w+)'(?: \/\/ (.+))?$/gm)
      const rows = Array.from(
        errors,
        ([, name, text]) => `| \`${name}\` | ${text ?? assert.fail(`${name} has no comment`)} |`,
      )
      body = [['| code | meaning, and what to do |', '| --- | --- |', ...rows].join('\n')]
    } else if (ts.isTypeAliasDeclaration(node)) {
      const source = [node, ...new Set(privateTypesIn(node))].map(part =>
        part.getSourceFile().text.slice(part.getStart(undefined, part !== node), part.end),
      )
      body = [`\`\`\`ts\n${source.join('\n\n').replace(/^export /gm, '')}\n\`\`\``, seeAlso(node.getText(), '')]
    } else {
      const bases = (node as ts.InterfaceDeclaration).heritageClauses?.[0]?.types.map(base => base.getText()) ?? []
      const known = bases.filter(base => base.includes('<') || exports.has(base)).map(code)
      const members = outline.includes(`\n@${nameOf(node)} `) ? [] : membersOf(node)
      body = [
        known.length ? seeAlso(bases.join(), `It has the fields of ${known.join(' and ')}.`) : '',
        members.map(item).join('\n'),
      ]
    }
    return [title, prose(node), ...body].filter(Boolean).join('\n\n')
  }

  const exported = (name: string) => exports.get(name) ?? assert.fail(`${OUTLINE} names ${name}, which is not exported`)
  const page = outline.replace(
    /^(?:### (`.*)|@(\w+) (.*))$/gm,
    (line, heading?: string, owner = '', names: string = '') => {
      if (!heading) {
        const members = membersOf(exported(owner))
        const keyOf = (member: Named) => `${hasFlag(member, ts.ModifierFlags.Static) ? '.' : ''}${nameOf(member)}`
        const find = (name: string) =>
          members.find(m => keyOf(m) === name) ?? assert.fail(`${OUTLINE} names ${owner} ${name}, which does not exist`)
        return names
          .split(' ')
          .map(name => item(find(name)))
          .join('\n')
      }
      const nodes = codeIn(heading).map(exported)
      section = heading
      const values = nodes.filter(isValue)
      const types = nodes.filter(node => !isValue(node))
      return [line, values.map(item).join('\n'), ...types.map(node => describeType(node, nodes.length === 1))]
        .filter(Boolean)
        .join('\n\n')
    },
  )

  const all = [...exports.values()].filter(node => !isOfEngine(node)).flatMap(node => [node, ...membersOf(node)])
  assert.deepEqual(all.filter(node => !printed.has(node)).map(nameOf), [], `add these names to ${OUTLINE}`)
  return `${FIRST_LINE}\n\n${page}`
}

test('the reference', async t => {
  const api = readExports()

  await t.test('matches the doc comments', () => {
    const page = render(api, readFileSync(OUTLINE, 'utf8'))
    if (process.env.UPDATE_REFERENCE) writeFileSync(PAGE, page)
    assert.ok(readFileSync(PAGE, 'utf8') === page, `${PAGE} is stale: run npm run reference`)
  })

  await t.test("leaves the engine's types to a README, which names all their members", () => {
    const sections = readFileSync('src/mls/README.md', 'utf8').split(/^#{1,3} /m)
    const missing = [...api.exports]
      .filter(([, node]) => isOfEngine(node))
      .flatMap(([name, node]) => {
        const section = sections.find(text => codeIn(text.split('\n')[0]!).includes(name)) ?? ''
        const named = codeIn(section).map(code => code.split(/[?(]/)[0])
        const variants = node.type && ts.isUnionTypeNode(node.type) ? [...node.type.types] : [node.type]
        const members = [node, ...variants].flatMap(membersOf).map(nameOf)
        return [name, ...members].filter(member => !named.includes(member)).map(member => `${name}: ${member}`)
      })
    assert.deepEqual(missing, [])
  })
})
