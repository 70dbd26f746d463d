// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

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
}

/// <summary>A fault of <see cref="SimulatedHosts"/>.</summary>
/// <param name="Kind">The kind of the fault.</param>
/// <param name="Host">The index of the machine.</param>
/// <param name="Other">The index of another machine.</param>
/// <param name="Length">The length of a pause.</param>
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
        .. Enum.GetValues<HostFaultKind>(),
        HostFaultKind.SetClock,
        HostFaultKind.Crash,
        HostFaultKind.Heal,
        HostFaultKind.Heal,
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
    public static HostFault Create(SeededRandom random, int hosts)
    {
        HostFaultKind kind = Kinds[random.Next(Kinds.Length)];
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
            HostFaultKind.Heal => $"{Kind}",
            HostFaultKind.Pause => $"{Kind} host-{Host + 1} for {Length}",
            HostFaultKind.SetClock or HostFaultKind.StartWithWrongClock => $"{Kind} host-{Host + 1} by {ClockOffset}",
            HostFaultKind.CopyOtherDirectory => $"{Kind} of host-{Other + 1} to host-{Host + 1}",
            _ => $"{Kind} host-{Host + 1}",
        };
}
