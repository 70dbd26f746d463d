// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Hosting.Tests.Hosts;

internal enum HostFaultKind
{
    /// <summary>The program stops in an orderly way, and starts again.</summary>
    Restart,
    Crash,

    /// <summary>The machine stays off until the next <see cref="Heal"/>.</summary>
    TurnOff,
    Isolate,
    Pause,
    ChangeAddress,

    /// <summary>The clock is wrong until the next <see cref="Heal"/>.</summary>
    SetClock,

    /// <summary>The program starts with a wrong clock.</summary>
    StartWithWrongClock,

    /// <summary>The machine stays off until the cluster has replaced its manager.</summary>
    ReturnLate,
    LoseDirectory,
    RestoreOlderDirectory,
    CopyOtherDirectory,

    /// <summary>The machine returns with a directory whose node the cluster has replaced.</summary>
    RestoreReplacedDirectory,

    /// <summary>All faults end.</summary>
    Heal,

    /// <summary>The application blocks all threads of its pool for some time. The dedicated threads keep running.</summary>
    BlockPool,

    /// <summary>Each piece of work waits for the thread pool, until the next <see cref="Heal"/>.</summary>
    SlowPool,

    /// <summary>Each write of the process is slow or stalls, until the next <see cref="Heal"/>.</summary>
    SlowDisk,

    // The following faults happen to a cluster without other faults, and have rules of their own.

    /// <summary>The pools of all hosts are blocked for a minute. Nothing happens to the cluster.</summary>
    BlockAllPools,

    /// <summary>The leader is killed while the pools of all hosts are blocked. The others elect a leader, and keep their leases.</summary>
    KillLeaderOfBlockedPools,

    /// <summary>The disk of the leader is slow or stalls. Another manager leads, and jobs continue.</summary>
    SlowLeaderDisk,

    /// <summary>All disks are slow. Nobody is elected, and nobody loses a lease.</summary>
    SlowAllDisks,

    /// <summary>All hosts lose their leases, and have little CPU for the start of many keys. Nobody loses a second lease.</summary>
    OutageWithLittleCpu,

    /// <summary>A job ends each process that runs it. It fails, and the quorum returns. With volumes, the next faults happen meanwhile.</summary>
    PoisonJob,

    /// <summary>A key crashes each process that runs it. It alone is quarantined, and the cluster keeps its state.</summary>
    PoisonKey,

    /// <summary>The same for leader-only work.</summary>
    PoisonLeader,

    /// <summary>The network fails or all hosts pause, while a long job runs. It does not start again.</summary>
    OutageBesideLongJob,

    /// <summary>One job fills its queue. The callers get an error, the hosts warn, and the other work continues.</summary>
    FillQueue,

    /// <summary>
    /// One file of a manager is corrupt. Often, a second manager is behind, and the third one is off for a while.
    /// Nothing that was acknowledged is lost.
    /// </summary>
    CorruptFile,

    /// <summary>The network has a <see cref="GrayFault"/>. Healthy hosts keep their leases, their jobs finish, and they hear each other.</summary>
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

/// <summary>A fault of <see cref="SimulatedHosts"/>.</summary>
/// <param name="Kind">The kind of the fault.</param>
/// <param name="Host">The index of the machine.</param>
/// <param name="Other">The index of another machine.</param>
/// <param name="Length">The length of a pause or of a delay.</param>
/// <param name="ClockOffset">The error of a clock.</param>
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

    // Draws all numbers for each fault. So a change of one kind does not change the other faults.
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

        // Many faults need two events at almost the same time.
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
