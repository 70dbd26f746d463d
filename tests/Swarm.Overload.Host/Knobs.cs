// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Overload.Host;

/// <summary>Settings that a test changes while the hosts run. They are in a file, because a blocked host handles no request.</summary>
internal sealed record Knobs
{
    /// <summary>Gets a number that grows with each change.</summary>
    public int Version { get; init; }

    /// <summary>Gets whether each host enqueues quick requests.</summary>
    public bool IsProducing { get; init; }

    /// <summary>Gets whether the blocked HTTP requests end. A process blocks no request after that.</summary>
    public bool AreRequestsReleased { get; init; }

    /// <summary>Gets the time that the log needs for each entry.</summary>
    public int LogMilliseconds { get; init; }

    /// <summary>Gets the time for which a callback on the cancellation token of each key blocks.</summary>
    public int CancelMilliseconds { get; init; }

    /// <summary>Gets the CPU cost of the start of each key. 130,000 spins need about 5 ms.</summary>
    public int StartSpins { get; init; }

    /// <summary>Gets whether ungrouped jobs are enqueued without an id.</summary>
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
