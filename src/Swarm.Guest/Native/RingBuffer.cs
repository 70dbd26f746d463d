// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>A window on a byte stream. Its pages cost memory only once they are used, and forked processes don't inherit them.</summary>
internal sealed unsafe class RingBuffer(int capacity) : IDisposable
{
    private byte* _bytes;

    /// <summary>Gets or sets the stream offset of the oldest byte. Advance it to make room.</summary>
    public long Start { get; set; }

    public long End { get; private set; }

    public int Room => capacity - (int)(End - Start);

    public void Append(ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            Span<byte> target = Slice(End, data.Length);
            data[..target.Length].CopyTo(target);
            data = data[target.Length..];
            End += target.Length;
        }
    }

    public void CopyTo(long offset, Span<byte> target)
    {
        while (!target.IsEmpty)
        {
            Span<byte> source = Slice(offset, target.Length);
            source.CopyTo(target);
            target = target[source.Length..];
            offset += source.Length;
        }
    }

    public void Dispose()
    {
        if (_bytes is not null)
        {
            _ = LibC.munmap(_bytes, capacity);
            _bytes = null;
        }
    }

    private Span<byte> Slice(long offset, int maxLength)
    {
        if (_bytes is null)
        {
            const int readWrite = 3;
            const int privateAnonymous = 0x22;
            const int dontFork = 10;
            const int noHugePages = 15;
            byte* bytes = LibC.mmap(null, capacity, readWrite, privateAnonymous, -1, 0);
            _bytes = (nint)bytes != -1 ? bytes : throw new InsufficientMemoryException();
            _ = LibC.madvise(_bytes, capacity, dontFork);
            _ = LibC.madvise(_bytes, capacity, noHugePages);
        }

        int index = (int)(offset % capacity);
        return new Span<byte>(_bytes + index, Math.Min(maxLength, capacity - index));
    }
}
