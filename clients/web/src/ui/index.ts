export { Avatar } from './Avatar.js'
export { Dialog } from './Dialog.js'
export { Icon, type IconName } from './Icon.js'
export { confirm, Overlays } from './overlays.js'
export { toast } from './Toasts.js'
// Several on-demand parts use PictureField, and they may share only code that is in the app's first download.
export { PictureField } from './PictureField.js'
