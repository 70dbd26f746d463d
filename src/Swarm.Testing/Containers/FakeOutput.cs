// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Core;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>Keeps the start of a fake process's output, for any number of readers. Thread-safe.</summary>
internal sealed class FakeOutput(TimeProvider time, long maxBytes)
{
    private const int MaxChunkBytes = 32 << 10;

    private readonly FakeMonitor _monitor = new();
    private readonly List<(DateTimeOffset Time, ExecChunk Chunk)> _writes = [];
    private readonly Dictionary<LogStream, long> _lengths = [];
    private bool _isComplete;
    private bool _isLost;

    public void Append(LogStream stream, ReadOnlySpan<byte> bytes)
    {
        byte[] copy = bytes.ToArray();
        _monitor.Change(() =>
        {
            for (int at = 0; at < copy.Length && !_isComplete && _lengths.GetValueOrDefault(stream) <= maxBytes; at += MaxChunkBytes)
            {
                int length = Math.Min(MaxChunkBytes, copy.Length - at);
                _writes.Add((time.GetUtcNow(), new ExecChunk(stream, copy.AsMemory(at, length))));
                _lengths[stream] = _lengths.GetValueOrDefault(stream) + length;
            }
        });
    }

    public void Complete(bool isLost) =>
        _monitor.Change(() =>
        {
            _isComplete = true;
            _isLost = isLost;
        });

    public async IAsyncEnumerable<ExecChunk> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (int next = 0; await WaitForWriteAsync(next, cancellationToken); next++)
        {
            yield return _monitor.Read(() => _writes[next].Chunk);
        }

        if (_isLost)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the rest of the output was lost in a reboot");
        }
    }

    /// <summary>Waits for the chunk with the given index. Returns null if the output ends first.</summary>
    public async Task<ExecChunk?> ReadChunkAsync(int index, CancellationToken cancellationToken) =>
        await WaitForWriteAsync(index, cancellationToken) ? _monitor.Read(() => _writes[index].Chunk) : null;

    public async IAsyncEnumerable<TaskLogLine> ReadLogsAsync(
        LogSubscriptionOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        int next = _monitor.Read(() => _writes.Count);
        IEnumerable<TaskLogLine> stored = Enumerable.Range(0, next).SelectMany(index => GetLines(index, options));
        foreach (TaskLogLine line in stored.Skip(LogSelection.Skip(options)).TakeLast(LogSelection.Tail(options) ?? int.MaxValue))
        {
            yield return line;
        }

        for (; options.Follow && await WaitForWriteAsync(next, cancellationToken); next++)
        {
            foreach (TaskLogLine line in GetLines(next, options))
            {
                yield return line;
            }
        }
    }

    private async Task<bool> WaitForWriteAsync(int index, CancellationToken cancellationToken)
    {
        await _monitor.WaitAsync(() => _isComplete || index < _writes.Count, cancellationToken);
        return _monitor.Read(() => index < _writes.Count);
    }

    private IEnumerable<TaskLogLine> GetLines(int index, LogSubscriptionOptions options)
    {
        (DateTimeOffset written, ExecChunk chunk) = _monitor.Read(() => _writes[index]);
        ReadOnlyMemory<byte> rest = chunk.Data;
        while (!rest.IsEmpty)
        {
            int end = rest.Span.IndexOf((byte)'\n');
            var line = new TaskLogLine(written, chunk.Stream, end < 0 ? rest : rest[..end]) { IsPartial = end < 0 };
            rest = end < 0 ? ReadOnlyMemory<byte>.Empty : rest[(end + 1)..];
            if (LogSelection.Matches(options, line))
            {
                yield return line;
            }
        }
    }
}
