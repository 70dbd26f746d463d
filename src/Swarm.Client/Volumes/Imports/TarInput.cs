// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Text;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>The bytes of a tar archive that a user has provided, decompressed if necessary. The user's stream stays open.</summary>
internal sealed class TarInput(Stream content) : IAsyncDisposable
{
    private const int BufferBytes = 128 * 1024;
    private const int MaxQuotedLength = 100;

    public long Position { get; private set; }

    public static async Task<TarInput> OpenAsync(Stream source, CancellationToken cancellationToken)
    {
        var reader = PipeReader.Create(source, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true));
        ReadOnlySequence<byte> peeked = (await reader.ReadAtLeastAsync(TarHeader.Length, cancellationToken)).Buffer;
        byte[] start = peeked.Slice(0, Math.Min(peeked.Length, TarHeader.Length)).ToArray();
        reader.AdvanceTo(peeked.Start);
        return new TarInput(
            start switch
            {
                { Length: TarHeader.Length } when new TarHeader(start).IsValid => reader.AsStream(),
                [0x1F, 0x8B, ..] => new GZipStream(reader.AsStream(), CompressionMode.Decompress),

                // pzstd begins with a skippable frame.
                [0x28, 0xB5, 0x2F, 0xFD, ..] or [0x50, 0x2A, 0x4D, 0x18, ..] => new ZstandardStream(
                    reader.AsStream(),
                    CompressionMode.Decompress
                ),
                _ => reader.AsStream(),
            }
        );
    }

    /// <summary>Reads the next header, or the block that marks the end, and verifies its checksum.</summary>
    public async Task<TarHeader> ReadHeaderAsync(CancellationToken cancellationToken)
    {
        bool isFirst = Position == 0;
        var header = new TarHeader(new byte[TarHeader.Length]);
        int count = await ReadAsync(header.Block, cancellationToken);
        if (count == TarHeader.Length && (header.IsEnd || header.IsValid))
        {
            return header;
        }

        if (isFirst)
        {
            throw Invalid(DescribeStart(header.Block.AsSpan(0, count)));
        }

        throw count < TarHeader.Length ? Truncated() : Invalid($"the archive is corrupt before byte {Position}, so nothing was imported");
    }

    public async Task ReadExactlyAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        if (await ReadAsync(buffer, cancellationToken) < buffer.Length)
        {
            throw Truncated();
        }
    }

    /// <summary>Fills a buffer, unless the input ends first.</summary>
    public async Task<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
    {
        try
        {
            int count = await content.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellationToken);
            Position += count;
            return count;
        }
        catch (InvalidDataException e)
        {
            const string Message = "the compressed archive is truncated or corrupt, so nothing was imported";
            throw new SwarmException(SwarmErrorCode.InvalidArgument, Message, e);
        }
    }

    public ValueTask DisposeAsync() => content.DisposeAsync();

    private static SwarmException Invalid(string message) => new(SwarmErrorCode.InvalidArgument, message);

    private static string DescribeStart(ReadOnlySpan<byte> start)
    {
        if (SnapshotFile.HasSignature(start))
        {
            return "this is an exported snapshot, not a tar archive. Use Snapshots.ImportAsync or 'swarmctl snapshot import', and then restore it";
        }

        // A tar header has no line break, so this is what a failed command or a terminal has written.
        int lineLength = start.IndexOfAnyExceptInRange((byte)' ', (byte)'~');
        if (lineLength > 0 && start[lineLength] is (byte)'\r' or (byte)'\n')
        {
            string line = UntrustedText.Truncate(Encoding.ASCII.GetString(start[..lineLength]), MaxQuotedLength);
            return $"this is not a tar archive, because it begins with the text \"{line}\". Create it again, without 2>&1 or Docker's -t";
        }

        return start switch
        {
            [] => "the input is empty, so nothing was imported. Check the command that created it",
            [0xFD, (byte)'7', (byte)'z', (byte)'X', (byte)'Z', ..] => "this archive is compressed with xz. Run unxz on it first",
            [(byte)'B', (byte)'Z', (byte)'h', ..] => "this archive is compressed with bzip2. Run bunzip2 on it first",
            [(byte)'P', (byte)'K', 3, 4, ..] => "this is a zip file. Unpack it, and create an archive with 'tar -C FOLDER -cf FILE .'",
            _ => "this is not a tar archive, or its start is corrupt. Unless it uses gzip or Zstandard, decompress it first",
        };
    }

    private SwarmException Truncated() => Invalid($"the archive is truncated after {Position} bytes, so nothing was imported");
}
