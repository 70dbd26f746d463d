// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Overload.Host;

/// <summary>
/// Settings that a test changes while the hosts are running. They are kept in a file because a blocked host cannot handle requests.
/// </summary>
internal sealed record Knobs
{
    /// <summary>Gets a number that increases with each change.</summary>
    public int Version { get; init; }

    /// <summary>Gets whether each host enqueues quick jobs.</summary>
    public bool IsProducing { get; init; }

    /// <summary>Gets whether blocked HTTP requests are released. After that, the process blocks no more requests.</summary>
    public bool AreRequestsReleased { get; init; }

    /// <summary>Gets how long it takes to write each log entry.</summary>
    public int LogMilliseconds { get; init; }

    /// <summary>Gets how long each key's cancellation callback blocks.</summary>
    public int CancelMilliseconds { get; init; }

    /// <summary>Gets the CPU cost of starting each key. 130,000 spins take about 5 ms.</summary>
    public int StartSpins { get; init; }

    /// <summary>Gets whether ungrouped jobs are enqueued without an ID.</summary>
    public bool OmitsIds { get; init; }

    /// <summary>Gets the number of bytes added to each grouped job.</summary>
    public int PaddingBytes { get; init; }

    /// <summary>Gets whether quick jobs wait before they complete.</summary>
    public bool AreJobsHeld { get; init; }

    /// <summary>Gets whether each host publishes broadcast messages.</summary>
    public bool IsBroadcasting { get; init; }

    /// <summary>Gets the resource, such as <c>key/3</c>, that crashes whichever process runs it.</summary>
    public string? Poison { get; init; }
}
