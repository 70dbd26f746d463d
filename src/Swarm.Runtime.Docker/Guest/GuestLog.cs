// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Guest;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>Turns the writes in a guest's log into lines.</summary>
internal static class GuestLog
{
    private const int MaxStoredBytes = 2 << 20;

    // The smallest honest frame has three fields and one byte. Counting smaller ones as this much limits the number of frames, too.
    private const int MinFrameBytes = (3 * sizeof(long)) + 1;

    public static async IAsyncEnumerable<TaskLogLine> ReadAsync(
        GuestChannel channel,
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var stored = new List<(FrameKind Kind, byte[] Payload)>();
        for (int bytes = 0; await channel.ReadAsync(cancellationToken) is { Kind: not FrameKind.End } frame; )
        {
            bytes += Math.Max(frame.Payload.Length, MinFrameBytes);
            stored.Add(bytes <= MaxStoredBytes ? frame : throw channel.Reject("its log is too large"));
        }

        IEnumerable<TaskLogLine> lines = stored.SelectMany(write => Split(write, options)).Skip(LogSelection.Skip(options));
        int older = LogSelection.Tail(options) is { } tail ? lines.Count() - tail : 0;
        foreach (TaskLogLine line in lines.Skip(older))
        {
            yield return line;
        }

        channel.StallTimeout = Timeout.InfiniteTimeSpan;
        while (await channel.ReadAsync(cancellationToken) is { } frame)
        {
            foreach (TaskLogLine line in Split(frame, options))
            {
                yield return line;
            }
        }
    }

    private static IEnumerable<TaskLogLine> Split((FrameKind Kind, byte[] Payload) write, LogSubscriptionOptions options)
    {
        var reader = new Reader(write.Payload);
        var time = new DateTimeOffset(Math.Clamp(reader.Number(), 0, DateTimeOffset.MaxValue.UtcTicks), TimeSpan.Zero);
        var line = new TaskLogLine(time, write.Kind == FrameKind.ErrorData ? LogStream.Stderr : LogStream.Stdout, default);
        if (!LogSelection.Matches(options, line))
        {
            yield break;
        }

        if (reader.Flag())
        {
            yield return line with
            {
                Data = LogSelection.DroppedNotice,
            };
        }

        for (ReadOnlyMemory<byte> rest = reader.Bytes(); !rest.IsEmpty; )
        {
            int end = rest.Span.IndexOf((byte)'\n');
            yield return line with
            {
                Data = end < 0 ? rest : rest[..end],
                IsPartial = end < 0,
            };
            rest = end < 0 ? default : rest[(end + 1)..];
        }
    }
}
