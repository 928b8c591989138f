const CIRCLE = 'M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18z'
const BELL = 'M6 10a6 6 0 0 1 12 0v4l2 3H4l2-3zM10 20.5h4'
const PATHS = {
  archive: 'M3 4h18v5H3zM5 9v11h14V9M10 13h4',
  attach: 'M19 11l-7.5 7.5a4.6 4.6 0 0 1-6.5-6.5l8-8a3.1 3.1 0 0 1 4.4 4.4l-8 8a1.5 1.5 0 0 1-2.2-2.2l7-7',
  back: 'M15 5l-7 7 7 7',
  bell: BELL,
  block: `${CIRCLE}M6 6l12 12`,
  chat: 'M6 4h12a3 3 0 0 1 3 3v7a3 3 0 0 1-3 3h-7l-5 4v-4a3 3 0 0 1-3-3V7a3 3 0 0 1 3-3z',
  check: 'M5 13l4 4L19 7',
  clock: `${CIRCLE}M12 7v5l3 2`,
  close: 'M6 6l12 12M18 6L6 18',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  device: 'M5 6h14v10H5zM2 19h20',
  down: 'M5 9l7 7 7-7',
  download: 'M12 4v11M7 11l5 5 5-5M5 20h14',
  edit: 'M4 20l1-5L16 4l4 4L9 19zM13 7l4 4',
  file: 'M6 3h8l5 5v13H6zM14 3v5h5',
  flag: 'M5 21V4h13l-2 4.5 2 4.5H5',
  forward: 'M15 6l5 5-5 5M20 11H10a6 6 0 0 0-6 6v2',
  group: 'M9 4a3.5 3.5 0 1 0 0 7 3.5 3.5 0 0 0 0-7zM2 20c0-7 14-7 14 0M16 4.5a3.5 3.5 0 0 1 0 6M19 15c2 1 3 2.5 3 5',
  info: `${CIRCLE}M12 11v5M12 8v.01`,
  lock: 'M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3',
  microphone: 'M9 6a3 3 0 0 1 6 0v5a3 3 0 0 1-6 0zM5.5 11a6.5 6.5 0 0 0 13 0M12 18v3',
  more: 'M4.5 12a.5.5 0 1 0 1 0 .5.5 0 1 0-1 0M11.5 12a.5.5 0 1 0 1 0 .5.5 0 1 0-1 0M18.5 12a.5.5 0 1 0 1 0 .5.5 0 1 0-1 0',
  muted: `${BELL}M4 3l16 18`,
  pause: 'M9 6v12M15 6v12',
  pin: 'M8 4h8l-1 6 3 5H6l3-5zM12 15v6',
  play: 'M8 5l11 7-11 7z',
  plus: 'M12 5v14M5 12h14',
  poll: 'M6 20v-9M12 20V4M18 20v-6',
  reply: 'M9 6l-5 5 5 5M4 11h10a6 6 0 0 1 6 6v2',
  search: 'M10.5 4a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13zM15.5 15.5L20 20',
  send: 'M12 19V5M6 11l6-6 6 6',
  settings: 'M4 7h9M19 7h1M4 17h1M11 17h9M16 4a3 3 0 1 0 0 6 3 3 0 0 0 0-6zM8 14a3 3 0 1 0 0 6 3 3 0 0 0 0-6z',
  smile: `${CIRCLE}M8.5 14.5c2 2 5 2 7 0M9 10v.01M15 10v.01`,
  stop: 'M7 7h10v10H7z',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13',
  warning: 'M12 4l10 16H2zM12 10v4M12 17v.01',
}

export type IconName = keyof typeof PATHS

/** A decorative icon in the color of the text. Give its button an `aria-label`. */
export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  )
}
