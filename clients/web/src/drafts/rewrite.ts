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
  type EncodedPacket,
  type InputAudioTrack,
} from 'mediabunny'

/** WebKitGTK can write the header of the last fragment twice, and only the second one points to the sound. */
async function packetsOf(track: InputAudioTrack): Promise<EncodedPacket[]> {
  const byTime = new Map<number, EncodedPacket>()
  for await (const packet of new EncodedPacketSink(track).packets()) byTime.set(packet.timestamp, packet)
  return [...byTime.values()]
}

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
    const packets = await packetsOf(track)
    const start = packets[0]?.timestamp ?? 0
    for (const packet of packets)
      await source.add(packet.clone({ timestamp: packet.timestamp - start }), { decoderConfig })
    await output.finalize()
    const { buffer } = output.target
    return buffer && packets.length > 0 ? new File([buffer], file.name, { type: file.type }) : file
  } finally {
    input.dispose()
  }
}
