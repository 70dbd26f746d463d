// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Api;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>
/// Keeps each stream's output up to one byte past the limit, and tells the reader how long to pause. The engine's work does not count
/// against a container's CPU limit, so only backpressure keeps endless output from monopolizing it. Not thread-safe.
/// </summary>
/// <param name="maxBytes">The limit for each stream.</param>
/// <param name="cpuLimit">The container's CPU limit, or null if it has none.</param>
/// <param name="isLogged">Whether the engine also writes the output to the container's log.</param>
/// <param name="time">The clock.</param>
internal sealed class OutputThrottle(long maxBytes, double? cpuLimit, bool isLogged, TimeProvider time)
{
    private const double MaxCpus = 0.75;

    // Estimated CPU time of the engine, its shim and this process. The engine makes a system call for each line that it logs.
    private const double ChunkMicroseconds = 150;
    private const double ByteMicroseconds = 0.008;
    private const double LoggedByteMicroseconds = 0.04;
    private const double LoggedLineMicroseconds = 8;

    private readonly Dictionary<LogStream, long> _seen = [];
    private readonly OutputBudget _budget = new(Math.Min(cpuLimit ?? MaxCpus, MaxCpus), time);

    /// <summary>Gets whether output within the limit is paced too, and not only the output that is discarded.</summary>
    public bool PacesKeptOutput { get; init; }

    public static double? GetCpuLimit(HostConfig? host) =>
        host switch
        {
            { NanoCPUs: > 0 } => host.NanoCPUs / 1e9,
            { CPUQuota: > 0, CPUPeriod: > 0 } => (double)host.CPUQuota / host.CPUPeriod,
            _ => null,
        };

    /// <summary>Gets how many bytes of a stream have been passed to <see cref="Keep"/>.</summary>
    public long GetOffset(LogStream stream) => _seen.GetValueOrDefault(stream);

    /// <summary>Returns the part of a chunk that is within the limit, if any.</summary>
    public ExecChunk? Keep(ExecChunk chunk)
    {
        long offset = GetOffset(chunk.Stream);
        _seen[chunk.Stream] = offset + chunk.Data.Length;
        int kept = (int)Math.Clamp(maxBytes + 1 - offset, 0, chunk.Data.Length);
        ReadOnlySpan<byte> paced = chunk.Data.Span[(PacesKeptOutput ? 0 : kept)..];
        if (!paced.IsEmpty)
        {
            double logging = isLogged ? (paced.Length * LoggedByteMicroseconds) + (paced.Count((byte)'\n') * LoggedLineMicroseconds) : 0;
            _budget.Charge(ChunkMicroseconds + (paced.Length * ByteMicroseconds) + logging);
        }

        return kept > 0 ? new ExecChunk(chunk.Stream, chunk.Data[..kept]) : null;
    }

    /// <summary>Gets how long to wait before the next read.</summary>
    public TimeSpan GetDelay() => _budget.GetDelay();
}
