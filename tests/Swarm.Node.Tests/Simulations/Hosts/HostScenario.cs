// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>
/// Injects faults into <see cref="SimulatedHosts"/>. Afterward, all <see cref="HostRules"/> must hold without operator intervention.
/// </summary>
internal sealed record HostScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
{
    private const int Faults = 8;
    private const int LoadFaults = 3;
    private const int JobFaults = 2;
    private const int DiskFaults = 1;
    private const int NetworkFaults = 1;
    private const ulong FaultStream = 1;

    // Load, job, disk and network faults have the highest indexes, and are interleaved with the others.
    public HostScenario(ulong seed)
        : this(seed, [14, 0, 8, 1, 11, 2, 3, 9, 4, 13, 5, 10, 12, 6, 7]) { }

    public override string Name => "hosts";

    public override SimulatedResult Run(bool keepsLogs = false) => Run(Seed, keepsLogs, hosts =>
        {
            var random = new SeededRandom(Seed, FaultStream);
            HostFault[] faults =
            [
                .. Enumerable
                    .Range(0, Faults + LoadFaults + JobFaults + DiskFaults + NetworkFaults)
                    .Select(i => HostFault.Create(random, hosts.Machines.Count, GetGroup(i))),
            ];
            foreach (int index in Kept)
            {
                hosts.Execute(faults[index]);
            }
        });

    /// <summary>Starts the hosts, injects faults, and waits until all invariants hold.</summary>
    public static SimulatedResult Run(ulong seed, bool keepsLogs, Action<SimulatedHosts> faults)
    {
        using var hosts = new SimulatedHosts(seed, keepsLogs);
        string? error = null;
        try
        {
            hosts.Start();
            faults(hosts);
            hosts.Settle(withSchedule: true);
        }
        catch (Exception e)
        {
            error = e is InvariantViolationException ? e.Message : e.ToString();
        }

        return new SimulatedResult(error, hosts.History, hosts.Effects);
    }

    private static HostFaultGroup GetGroup(int index) =>
        index switch
        {
            < Faults => HostFaultGroup.Machines,
            < Faults + LoadFaults => HostFaultGroup.Load,
            < Faults + LoadFaults + JobFaults => HostFaultGroup.Jobs,
            < Faults + LoadFaults + JobFaults + DiskFaults => HostFaultGroup.Disks,
            _ => HostFaultGroup.Network,
        };
}
