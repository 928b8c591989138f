/** Sets the number on the icon of the installed app, where the browser has one. */
export function setBadge(count: number): void {
  if ('setAppBadge' in navigator) navigator.setAppBadge(count).catch(() => undefined)
}
