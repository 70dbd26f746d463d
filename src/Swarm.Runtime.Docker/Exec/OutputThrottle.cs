// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>
/// Keeps each stream's output up to one byte past the limit. The rest is discarded slowly, so that backpressure keeps endless output from
/// monopolizing the engine. Not thread-safe.
/// </summary>
internal sealed class OutputThrottle(long maxBytes, bool isLogged, TimeProvider time)
{
    private const double BytesPerSecond = 64 << 20;

    // The engine makes a system call for each line that it logs.
    private const double LoggedLinesPerSecond = 100_000;
    private const double MinPauseSeconds = 0.01;

    private readonly Dictionary<LogStream, long> _seen = [];
    private double _owedSeconds;

    /// <summary>Gets how many bytes of a stream have been passed to <see cref="Keep"/>.</summary>
    public long GetOffset(LogStream stream) => _seen.GetValueOrDefault(stream);

    /// <summary>Returns the part of a chunk that is within the limit, if any.</summary>
    public ExecChunk? Keep(ExecChunk chunk)
    {
        long offset = GetOffset(chunk.Stream);
        _seen[chunk.Stream] = offset + chunk.Data.Length;
        int kept = (int)Math.Clamp(maxBytes + 1 - offset, 0, chunk.Data.Length);
        ReadOnlySpan<byte> discarded = chunk.Data.Span[kept..];
        _owedSeconds += (discarded.Length / BytesPerSecond) + (isLogged ? discarded.Count((byte)'\n') / LoggedLinesPerSecond : 0);
        return kept > 0 ? new ExecChunk(chunk.Stream, chunk.Data[..kept]) : null;
    }

    public async Task PauseAsync(CancellationToken stop)
    {
        if (_owedSeconds >= MinPauseSeconds)
        {
            await Task.Delay(TimeSpan.FromSeconds(_owedSeconds), time, stop);
            _owedSeconds = 0;
        }
    }
}
