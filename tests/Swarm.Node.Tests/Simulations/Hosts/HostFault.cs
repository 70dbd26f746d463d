// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Hosting.Tests.Hosts;

internal enum HostFaultKind
{
    /// <summary>The application shuts down gracefully and restarts.</summary>
    Restart,
    Crash,

    /// <summary>The machine stays off until the next <see cref="Heal"/>.</summary>
    TurnOff,
    Isolate,
    Pause,
    ChangeAddress,

    /// <summary>The clock is wrong until the next <see cref="Heal"/>.</summary>
    SetClock,

    /// <summary>The application starts with a wrong clock.</summary>
    StartWithWrongClock,

    /// <summary>The machine stays off until the cluster has replaced its manager.</summary>
    ReturnLate,
    LoseDirectory,
    RestoreOlderDirectory,
    CopyOtherDirectory,

    /// <summary>The machine returns with a directory whose node the cluster has replaced.</summary>
    RestoreReplacedDirectory,

    /// <summary>All faults are cleared.</summary>
    Heal,

    /// <summary>The application blocks all thread pool threads for a while. The dedicated threads keep running.</summary>
    BlockPool,

    /// <summary>Every work item is delayed in the thread pool until the next <see cref="Heal"/>.</summary>
    SlowPool,

    /// <summary>The process's disk writes are slow or stalled until the next <see cref="Heal"/>.</summary>
    SlowDisk,

    // The following faults are injected into an otherwise healthy cluster, and have their own invariants.

    /// <summary>Every host's thread pool is blocked for a minute. The cluster is unaffected.</summary>
    BlockAllPools,

    /// <summary>The leader is killed while every host's thread pool is blocked. The others elect a leader and keep their leases.</summary>
    KillLeaderOfBlockedPools,

    /// <summary>The leader's disk is slow or stalled. Another manager takes over, and jobs keep running.</summary>
    SlowLeaderDisk,

    /// <summary>All disks are slow. There is no election, and no lease is lost.</summary>
    SlowAllDisks,

    /// <summary>All hosts lose their leases, then start many keys with little CPU. No host loses its lease a second time.</summary>
    OutageWithLittleCpu,

    /// <summary>One application floods the client API. Another still gets through, there is no election, and no lease is lost.</summary>
    Flood,

    /// <summary>
    /// A job crashes every process that runs it. The job fails, and quorum is restored. With volumes, the next faults may overlap with this
    /// one.
    /// </summary>
    PoisonJob,

    /// <summary>A key crashes every process that runs it. Only that key is quarantined, and the cluster keeps its state.</summary>
    PoisonKey,

    /// <summary>Like the previous fault, but for leader-only work.</summary>
    PoisonLeader,

    /// <summary>The network fails or all hosts pause during a long-running job. The job is not restarted.</summary>
    OutageBesideLongJob,

    /// <summary>One job kind fills its queue. Callers get an error, the hosts warn, and other work keeps running.</summary>
    FillQueue,

    /// <summary>
    /// One of a manager's files is corrupt. Often a second manager is lagging, and the third is offline for a while. No acknowledged write
    /// is lost.
    /// </summary>
    CorruptFile,

    /// <summary>The network has a <see cref="GrayFault"/>. Healthy hosts keep their leases, finish jobs and hear each other.</summary>
    GrayNetwork,
}

internal enum HostFaultGroup
{
    Machines,
    Load,
    Jobs,
    Disks,
    Network,
}

/// <summary>A fault to inject into <see cref="SimulatedHosts"/>.</summary>
/// <param name="Kind">The kind of fault.</param>
/// <param name="Host">The index of the machine.</param>
/// <param name="Other">The index of another machine.</param>
/// <param name="Length">The duration of a pause or delay.</param>
/// <param name="ClockOffset">The clock skew.</param>
/// <param name="Wait">The simulated time until the next fault.</param>
internal sealed record HostFault(
    HostFaultKind Kind,
    int Host,
    int Other = 0,
    TimeSpan Length = default,
    TimeSpan ClockOffset = default,
    TimeSpan Wait = default
)
{
    private static readonly HostFaultKind[] Kinds =
    [
        .. Enum.GetValues<HostFaultKind>().Where(static kind => kind <= HostFaultKind.Heal),
        HostFaultKind.SetClock,
        HostFaultKind.Crash,
        HostFaultKind.Heal,
        HostFaultKind.Heal,
    ];

    private static readonly HostFaultKind[] LoadKinds =
    [
        .. Enum.GetValues<HostFaultKind>().Where(static kind => kind is > HostFaultKind.Heal and < HostFaultKind.PoisonJob),
        HostFaultKind.BlockPool,
        HostFaultKind.BlockPool,
        HostFaultKind.SlowPool,
        HostFaultKind.SlowDisk,
        HostFaultKind.SlowDisk,
    ];

    private static readonly HostFaultKind[] JobKinds =
    [
        HostFaultKind.PoisonJob,
        HostFaultKind.PoisonJob,
        HostFaultKind.PoisonKey,
        HostFaultKind.PoisonLeader,
        HostFaultKind.OutageBesideLongJob,
        HostFaultKind.FillQueue,
    ];

    private static readonly TimeSpan[] ClockOffsets =
    [
        TimeSpan.FromSeconds(10),
        TimeSpan.FromMinutes(5),
        TimeSpan.FromHours(2),
        TimeSpan.FromDays(2),
        TimeSpan.FromDays(200),
        TimeSpan.FromDays(3_000),
    ];

    // Draws every random number for every fault, so that changing one kind does not affect the other faults.
    public static HostFault Create(SeededRandom random, int hosts, HostFaultGroup group)
    {
        HostFaultKind[] kinds = group switch
        {
            HostFaultGroup.Load => LoadKinds,
            HostFaultGroup.Jobs => JobKinds,
            HostFaultGroup.Disks => [HostFaultKind.CorruptFile],
            HostFaultGroup.Network => [HostFaultKind.GrayNetwork],
            _ => Kinds,
        };
        HostFaultKind kind = kinds[random.Next(kinds.Length)];
        int host = random.Next(hosts);
        int other = (host + 1 + random.Next(hosts - 1)) % hosts;
        TimeSpan length = random.NextTimeSpan(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(random.Next(2) == 0 ? 4 : 60));
        TimeSpan offset = ClockOffsets[random.Next(ClockOffsets.Length)];

        // Many bugs appear only when two events nearly coincide.
        TimeSpan longest = random.Next(3) == 0 ? TimeSpan.FromMilliseconds(500) : TimeSpan.FromSeconds(50);
        return new HostFault(
            kind,
            host,
            other,
            length,
            random.NextTimeSpan(TimeSpan.Zero, 2 * offset) - offset,
            random.NextTimeSpan(TimeSpan.Zero, longest)
        );
    }

    public override string ToString() =>
        Kind switch
        {
            HostFaultKind.SlowLeaderDisk => $"{Kind} by {Length}",
            >= HostFaultKind.PoisonJob and <= HostFaultKind.PoisonLeader => $"{Kind} after {Length / 4}",
            HostFaultKind.Heal or >= HostFaultKind.BlockAllPools => $"{Kind}",
            HostFaultKind.Pause or HostFaultKind.BlockPool or HostFaultKind.SlowPool or HostFaultKind.SlowDisk =>
                $"{Kind} host-{Host + 1} for {Length}",
            HostFaultKind.SetClock or HostFaultKind.StartWithWrongClock => $"{Kind} host-{Host + 1} by {ClockOffset}",
            HostFaultKind.CopyOtherDirectory => $"{Kind} of host-{Other + 1} to host-{Host + 1}",
            _ => $"{Kind} host-{Host + 1}",
        };
}
