// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Guest;

/// <summary>The main program's latest output, with timestamps. The oldest writes make room for new ones, so it never blocks.</summary>
#pragma warning disable CA1001 // It lives as long as the guest.
internal sealed class MainLog
{
    private const int Capacity = 1 << 20;
    private const int HeaderBytes = 16;
    private const int MaxRecordBytes = 16 * 1024;

    private static readonly TimeSpan FollowDelay = TimeSpan.FromMilliseconds(50);

    private readonly RingBuffer _records = new(Capacity);

    public void Append(FrameKind kind, ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            var header = new Header(TimeProvider.System.GetUtcNow().UtcTicks, Math.Min(data.Length, MaxRecordBytes), (int)kind);
            while (_records.Room < HeaderBytes + header.Length)
            {
                _records.Start += HeaderBytes + ReadHeader(_records.Start).Length;
            }

            _records.Append(MemoryMarshal.AsBytes(new ReadOnlySpan<Header>(in header)));
            _records.Append(data[..header.Length]);
            data = data[header.Length..];
        }
    }

    /// <summary>Sends each write with its time and whether earlier ones were dropped. An End frame follows the stored ones.</summary>
    public IEnumerable<Pause> Serve(bool follow, Func<bool> isComplete, Channel channel)
    {
        long offset = 0;
        long end = _records.End;
        bool isStored = true;
        while (true)
        {
            while (Math.Max(offset, _records.Start) < end)
            {
                if (channel.CanSend)
                {
                    offset = Send(offset, channel);
                }
                else
                {
                    yield return default;
                }
            }

            if (isStored)
            {
                isStored = false;
                channel.Send(FrameKind.End);
            }

            if (!follow || (end == _records.End && isComplete()))
            {
                yield break;
            }

            TimeSpan next = EventLoop.Now + FollowDelay;
            while (end == _records.End ? !isComplete() : !EventLoop.IsDue(next))
            {
                yield return default;
            }

            end = _records.End;
        }
    }

    private long Send(long offset, Channel channel)
    {
        bool hasGap = offset < _records.Start;
        offset = Math.Max(offset, _records.Start);
        Header header = ReadHeader(offset);
        Span<byte> data = Session.Buffer.AsSpan(0, header.Length);
        _records.CopyTo(offset + HeaderBytes, data);
        channel.Send((FrameKind)header.Kind, new Writer().Add(header.UtcTicks).Add(hasGap).AddBytes(data).Payload);
        return offset + HeaderBytes + header.Length;
    }

    private Header ReadHeader(long offset)
    {
        Header header = default;
        _records.CopyTo(offset, MemoryMarshal.AsBytes(new Span<Header>(ref header)));
        return header;
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Header(long UtcTicks, int Length, int Kind);
}
