// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.IO.Compression;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api.Ext;

namespace Swarm.Agent.Layers;

/// <summary>Compresses, encrypts and hashes a new file, which is deleted unless it is committed. Calls block. Not thread-safe.</summary>
internal sealed class LayerWriter : IDisposable
{
    private const int Quality = 1;
    private const int Capacity = LayerCipher.ChunkBytes - LayerCipher.TagBytes;

    private readonly ILayerDisk _disk;
    private readonly string _name;
    private readonly string _temporaryName;
    private readonly byte[] _header;
    private readonly LayerCipher _cipher;
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly IMemoryOwner<byte> _chunk = MemoryPool<byte>.Shared.Rent(LayerCipher.ChunkBytes);
    private ZstandardEncoder? _encoder;
    private int _count;
    private long _size;
    private long _contentSize;

    public LayerWriter(ILayerDisk disk, string name, ByteString key)
    {
        _disk = disk;
        _name = name;
        _temporaryName = name + LayerNames.TemporarySuffix;
        _header = [.. LayerCipher.Magic, .. disk.CreateSalt(name)];
        _cipher = new LayerCipher(key.Span, _header);
    }

    private Span<byte> Free => _chunk.Memory.Span[_count..Capacity];

    /// <summary>Adds content. The last call must say so.</summary>
    public void Compress(ReadOnlySpan<byte> content, bool isLast)
    {
        _encoder ??= new ZstandardEncoder(Quality);
        _contentSize += content.Length;
        OperationStatus status;
        do
        {
            status = _encoder.Compress(content, Free, out int consumed, out int written, isLast);
            if (status == OperationStatus.InvalidData)
            {
                throw new InvalidOperationException("Zstandard could not compress the data.");
            }

            content = content[consumed..];
            Advance(written);
        } while (status == OperationStatus.DestinationTooSmall || !content.IsEmpty);
    }

    /// <summary>Adds a part of a Zstandard stream, instead of content.</summary>
    public void Write(ReadOnlySpan<byte> compressed)
    {
        while (!compressed.IsEmpty)
        {
            int count = Math.Min(compressed.Length, Free.Length);
            compressed[..count].CopyTo(Free);
            compressed = compressed[count..];
            Advance(count);
        }
    }

    /// <summary>Makes the file durable under its name, and returns its sizes and hash.</summary>
    public Layer Commit()
    {
        Seal();
        _disk.Commit(_temporaryName, _name);
        return new Layer
        {
            Id = LayerNames.GetId(_name),
            Size = _size,
            Hash = ByteString.CopyFrom(_hash.GetHashAndReset()),
            ContentSize = _contentSize,
        };
    }

    public void Dispose()
    {
        _encoder?.Dispose();
        _cipher.Dispose();
        _hash.Dispose();
        _chunk.Dispose();
        _disk.Delete(_temporaryName);
    }

    private void Advance(int count)
    {
        _count += count;
        if (_count == Capacity)
        {
            Seal();
        }
    }

    private void Seal()
    {
        if (_size == 0)
        {
            _disk.Delete(_temporaryName);
            Append(_header);
        }

        Span<byte> chunk = _chunk.Memory.Span[..(_count + LayerCipher.TagBytes)];
        _count = 0;
        _cipher.Seal(chunk);
        Append(chunk);
    }

    private void Append(ReadOnlySpan<byte> data)
    {
        _disk.Append(_temporaryName, data);
        _hash.AppendData(data);
        _size += data.Length;
    }
}
