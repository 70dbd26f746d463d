// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>Tracks both the visible contents of a simulated file and the durable contents that survive a power failure.</summary>
internal sealed class SimulatedContents
{
    private const int Sector = SimulatedDisk.SectorBytes;
    private readonly SortedSet<int> _dirty = [];
    private byte[] _visible;
    private byte[] _durable;
    private int _length;
    private int _durableLength;

    internal SimulatedContents(ReadOnlySpan<byte> contents)
    {
        _visible = contents.ToArray();
        _durable = contents.ToArray();
        _length = _durableLength = contents.Length;
    }

    internal int Length => _length;

    internal ReadOnlySpan<byte> Visible => _visible.AsSpan(0, _length);

    internal int Read(long offset, Span<byte> into)
    {
        int count = (int)Math.Clamp(_length - offset, 0, into.Length);
        _visible.AsSpan((int)Math.Min(offset, _length), count).CopyTo(into);
        return count;
    }

    internal void Write(long offset, ReadOnlySpan<byte> data)
    {
        if (data.IsEmpty)
        {
            return;
        }

        int end = checked((int)(offset + data.Length));
        if (end > _length)
        {
            SetLength(end);
        }

        data.CopyTo(_visible.AsSpan((int)offset));
        for (int sector = (int)(offset / Sector); sector <= (end - 1) / Sector; sector++)
        {
            _dirty.Add(sector);
        }
    }

    internal void SetLength(int length)
    {
        if (length > _visible.Length)
        {
            Array.Resize(ref _visible, Math.Max(length, _visible.Length * 2));
        }

        if (length < _length)
        {
            _visible.AsSpan(length, _length - length).Clear();
            _dirty.Add(length / Sector);
        }

        _length = length;
    }

    internal void Flush()
    {
        MakeLengthDurable(_length);
        foreach (int sector in _dirty)
        {
            MakeDurable(sector);
        }

        _dirty.Clear();
    }

    /// <summary>Simulates a failed flush: only some data becomes durable, but all of it is marked clean, so a retry does nothing.</summary>
    internal void FailFlush(SplitMix random)
    {
        if (random.Next(2) == 0)
        {
            MakeLengthDurable(_length);
        }

        foreach (int sector in _dirty)
        {
            if (random.Next(2) == 0)
            {
                MakeDurable(sector);
            }
        }

        _dirty.Clear();
    }

    internal void LosePower(SplitMix random, int luck)
    {
        if (random.Next(100) < luck)
        {
            MakeLengthDurable(_length);
        }

        foreach (int sector in _dirty)
        {
            if (random.Next(100) < luck)
            {
                MakeDurable(sector);
            }
        }

        _dirty.Clear();
        _visible = _durable.AsSpan(0, _durableLength).ToArray();
        _length = _durableLength;
    }

    internal void Flip(int offset, byte mask)
    {
        _visible[offset] ^= mask;
        if (offset < _durableLength)
        {
            _durable[offset] ^= mask;
        }
    }

    private void MakeLengthDurable(int length)
    {
        if (length > _durable.Length)
        {
            Array.Resize(ref _durable, Math.Max(length, _durable.Length * 2));
        }

        if (length < _durableLength)
        {
            _durable.AsSpan(length, _durableLength - length).Clear();
        }

        _durableLength = length;
    }

    private void MakeDurable(int sector)
    {
        int from = sector * Sector;
        int to = Math.Min(from + Sector, Math.Min(_length, _durableLength));
        if (from < to)
        {
            _visible.AsSpan(from, to - from).CopyTo(_durable.AsSpan(from));
        }
    }
}
