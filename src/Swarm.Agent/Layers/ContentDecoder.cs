// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.IO.Compression;
using Swarm.Core;

namespace Swarm.Agent.Layers;

/// <summary>Decompresses an untrusted Zstandard stream, with bounded memory and output. Not thread-safe.</summary>
internal sealed class ContentDecoder(long maxBytes) : IDisposable
{
    // 8 MiB, which is enough for every level up to 19.
    private const int MaxWindowLog = 23;

    private readonly ZstandardDecoder _decoder = new(MaxWindowLog);
    private bool _isAtFrameEnd;

    public long Length { get; private set; }

    /// <summary>Consumes input, and returns the bytes written. That is 0 only when it needs more input.</summary>
    public int Decode(ref ReadOnlyMemory<byte> input, Span<byte> output)
    {
        while (!_isAtFrameEnd || !input.IsEmpty)
        {
            if (_isAtFrameEnd)
            {
                _decoder.Reset();
            }

            OperationStatus status = Decompress(input.Span, output, out int consumed, out int written);
            SwarmException.Require(
                status != OperationStatus.InvalidData,
                "the snapshot is not valid Zstandard data, or was compressed with --long or --ultra"
            );
            input = input[consumed..];
            _isAtFrameEnd = status == OperationStatus.Done;
            Length += written;
            SwarmException.Require(Length <= maxBytes, $"the snapshot expands to more than {maxBytes} bytes");
            if (written > 0 || input.IsEmpty)
            {
                return written;
            }
        }

        return 0;
    }

    /// <summary>Checks that the stream is complete.</summary>
    public void Finish() => SwarmException.Require(_isAtFrameEnd, "the snapshot's data is incomplete");

    public void Dispose() => _decoder.Dispose();

    private OperationStatus Decompress(ReadOnlySpan<byte> input, Span<byte> output, out int consumed, out int written)
    {
        try
        {
            return _decoder.Decompress(input, output, out consumed, out written);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            consumed = written = 0;
            return OperationStatus.InvalidData;
        }
    }
}
