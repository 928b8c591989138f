import type { MessageContent } from '../model/types.js'

/** Returns only what a message says. Whatever shows, edits, repeats or forwards a message passes this on whole. */
export function pickContent({ text, files, custom, forwarded, mentions }: MessageContent): MessageContent {
  return { text, files, ...(custom && { custom }), ...(forwarded && { forwarded }), ...(mentions && { mentions }) }
}
