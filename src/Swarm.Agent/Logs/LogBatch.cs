// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Agent.Logs;

/// <summary>Collects about one publish message's worth of a task's lines, restoring their line breaks. Not thread-safe.</summary>
/// <param name="task">The task that wrote the lines.</param>
/// <param name="options">The agent's options.</param>
/// <param name="allowsBlocks">Whether lines with the same timestamp, stream and details may share a log message.</param>
internal sealed class LogBatch(ClusterTask task, SwarmAgentOptions options, bool allowsBlocks)
{
    /// <summary>The estimated bytes that a log message needs for IDs, the timestamp and encoding.</summary>
    internal const int MessageOverhead = 128;

    // The reader handles lines one by one, and the manager gives up on a reader that takes too long for one message.
    private const int MaxLines = 4096;

    // Estimated CPU time. A message includes the Docker Engine's work to read a line, and a line includes the work of a reader such as the
    // dashboard, which may run on this node.
    private const double BatchMicroseconds = 500;
    private const double MessageMicroseconds = 20;
    private const double LineMicroseconds = 2;
    private const double ByteMicroseconds = 0.04;

    private readonly LogContext _context = new()
    {
        ServiceId = task.ServiceId,
        NodeId = options.NodeId,
        TaskId = task.Id,
    };
    private readonly List<LogMessage> _messages = [];
    private readonly ArrayBufferWriter<byte> _data = new();

    // The message whose data is still being collected.
    private LogMessage? _open;
    private IReadOnlyList<LogAttr>? _details;
    private int _lines;
    private int _bytes;

    internal bool IsEmpty => _lines == 0;

    internal bool IsFull =>
        _lines >= MaxLines
        || _messages.Count >= options.MaxBufferedLogLines
        || _bytes + (_messages.Count * MessageOverhead) >= options.MaxLogBytesPerMessage;

    internal DateTimeOffset LastTimestamp { get; private set; }

    internal bool HasLineBreak { get; private set; }

    /// <summary>Gets the estimated CPU time that delivering this batch takes.</summary>
    internal double Microseconds =>
        BatchMicroseconds + (_messages.Count * MessageMicroseconds) + (_lines * LineMicroseconds) + (_bytes * ByteMicroseconds);

    /// <summary>Copies a line into the batch, splitting it if it is longer than a message.</summary>
    internal void Add(in TaskLogLine line)
    {
        int maxLength = options.MaxLogBytesPerMessage - 1;
        bool joinsBlock =
            allowsBlocks
            && line.Stream == _open?.Stream
            && line.Timestamp == LastTimestamp
            && ReferenceEquals(line.Details, _details)
            && _data.WrittenCount + line.Data.Length <= maxLength;
        if (!joinsBlock)
        {
            Open(line);
        }

        ReadOnlySpan<byte> rest = line.Data.Span;
        while (rest.Length > maxLength)
        {
            _data.Write(rest[..maxLength]);
            rest = rest[maxLength..];
            Open(line);
        }

        Span<byte> target = _data.GetSpan(rest.Length + 1);
        rest.CopyTo(target);
        target[rest.Length] = (byte)'\n';
        _data.Advance(line.IsPartial ? rest.Length : rest.Length + 1);
        HasLineBreak |= !line.IsPartial;
        _lines++;
        _bytes += line.Data.Length + 1;
        if (line.IsPartial)
        {
            Close();
        }
    }

    /// <summary>Completes the batch. Add no lines afterward.</summary>
    internal IReadOnlyList<LogMessage> Complete()
    {
        Close();
        return _messages;
    }

    private void Open(in TaskLogLine line)
    {
        Close();
        LastTimestamp = line.Timestamp;
        _details = line.Details;
        _open = new LogMessage
        {
            Context = _context,
            Timestamp = Timestamp.FromDateTimeOffset(line.Timestamp),
            Stream = line.Stream,
            Attrs = { line.Details ?? [] },
        };
        _messages.Add(_open);
    }

    private void Close()
    {
        if (_open is not null)
        {
            _open.Data = ByteString.CopyFrom(_data.WrittenSpan);
            _open = null;
            _data.ResetWrittenCount();
        }
    }
}
