// Gives a recording a container that states its length and allows seeking. Import it only through shrink.ts.
import {
  BlobSource,
  BufferTarget,
  EncodedAudioPacketSource,
  EncodedPacketSink,
  Input,
  MATROSKA,
  MP4,
  Mp4OutputFormat,
  Output,
  WEBM,
  WebMOutputFormat,
} from 'mediabunny'

/** It copies the packets. A conversion would encode Firefox's recordings again, which its Android version cannot do. */
export async function rewriteRecording(file: File): Promise<File> {
  const input = new Input({ source: new BlobSource(file), formats: [WEBM, MATROSKA, MP4] })
  try {
    const track = await input.getPrimaryAudioTrack()
    const [codec, decoderConfig] = [await track?.getCodec(), await track?.getDecoderConfig()]
    if (!track || !codec || !decoderConfig) return file
    const format = file.type === 'audio/webm' ? new WebMOutputFormat() : new Mp4OutputFormat({ fastStart: 'in-memory' })
    const output = new Output({ format, target: new BufferTarget() })
    const source = new EncodedAudioPacketSource(codec)
    output.addAudioTrack(source)
    await output.start()
    let start: number | undefined
    for await (const packet of new EncodedPacketSink(track).packets()) {
      start ??= packet.timestamp
      await source.add(packet.clone({ timestamp: packet.timestamp - start }), { decoderConfig })
    }
    await output.finalize()
    const { buffer } = output.target
    return buffer && start !== undefined ? new File([buffer], file.name, { type: file.type }) : file
  } finally {
    input.dispose()
  }
}
