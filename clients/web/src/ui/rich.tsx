import type { ComponentChildren, VNode } from 'preact'
import { listFormat } from '../text/format.js'
import { translate, type Values } from '../text/translate.js'

const TAGS: Values<VNode> = { b: parts => <b>{parts}</b> }

/** Like `t`, for a text with elements as values, or with tags. A tag other than <b> needs a function among `values`. */
export const rich = (text: string, values?: Values<VNode>): VNode => (
  <>{translate<VNode>(text, { ...TAGS, ...values })}</>
)

/** Like `formatList`, for elements. */
export function richList(items: ComponentChildren[]): VNode {
  const parts = listFormat().formatToParts(items.map((_, i) => String(i)))
  return <>{parts.map(({ type, value }) => (type === 'element' ? items[Number(value)] : value))}</>
}
