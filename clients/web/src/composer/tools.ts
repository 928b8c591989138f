// What the composer loads on demand.
export { MentionPicker } from './MentionPicker.js'
export { PollForm } from './PollForm.js'
export { Recorder } from './Recorder.js'
