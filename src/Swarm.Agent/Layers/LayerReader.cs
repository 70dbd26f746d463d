// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Google.Protobuf;

namespace Swarm.Agent.Layers;

/// <summary>Reads what a <see cref="LayerWriter"/> has stored. Calls block. Not thread-safe.</summary>
/// <param name="maxBytes">The most bytes after decompression.</param>
/// <param name="reject">Creates the error for a chunk that can't be decrypted.</param>
internal sealed class LayerReader(ILayerDisk disk, string name, ByteString key, long maxBytes, Func<Exception> reject) : IDisposable
{
    private readonly IMemoryOwner<byte> _chunk = MemoryPool<byte>.Shared.Rent(LayerCipher.ChunkBytes);
    private LayerCipher? _cipher;
    private ContentDecoder? _decoder;
    private ReadOnlyMemory<byte> _compressed;
    private long _offset = LayerCipher.HeaderBytes;

    /// <summary>Gets whether the last chunk has been read.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>Reads the next part of the Zstandard stream, which is valid until the next call.</summary>
    public ReadOnlyMemory<byte> ReadCompressed()
    {
        if (_cipher is null)
        {
            byte[] header = new byte[LayerCipher.HeaderBytes];
            disk.Read(name, 0, header);
            _cipher = new LayerCipher(key.Span, header);
        }

        int count = disk.Read(name, _offset, _chunk.Memory.Span[..LayerCipher.ChunkBytes]);
        _offset += count;
        IsAtEnd = count < LayerCipher.ChunkBytes;
        return _cipher.TryOpen(_chunk.Memory.Span[..count]) ? _chunk.Memory[..(count - LayerCipher.TagBytes)] : throw reject();
    }

    /// <summary>Fills a buffer with content, unless that ends first.</summary>
    public int Read(Span<byte> buffer)
    {
        _decoder ??= new ContentDecoder(maxBytes);
        int count = 0;
        while (count < buffer.Length)
        {
            int written = _decoder.Decode(ref _compressed, buffer[count..]);
            count += written;
            if (written == 0 && IsAtEnd)
            {
                _decoder.Finish();
                break;
            }

            _compressed = written == 0 ? ReadCompressed() : _compressed;
        }

        return count;
    }

    public void Dispose()
    {
        _cipher?.Dispose();
        _decoder?.Dispose();
        _chunk.Dispose();
    }
}
