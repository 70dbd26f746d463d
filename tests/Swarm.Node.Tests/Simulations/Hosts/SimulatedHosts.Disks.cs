// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests.Hosts;

// Corrupt manager files.
internal sealed partial class SimulatedHosts
{
    private void CorruptFile(HostFault fault)
    {
        // Only a minority may be corrupted, so manager replacements caused by earlier faults must finish first.
        SettleCompletely();
        string cluster = FindLeader()!.Node.ClusterId;
        HostMachine[] managers =
        [
            .. Machines.Skip(fault.Host).Concat(Machines.Take(fault.Host)).Where(static m => m.Node.Manager is not null),
        ];
        HostMachine victim = managers[0];
        HostMachine[] behind = HasVolumes && Pick(true, true, false) ? managers[^(managers.Length / 2)..] : [];
        HostMachine[] intact = managers[1..^behind.Length];
        SimulatedDisk earlier = victim.Directory.Disk.Copy(seed: 1);

        // The leader must not replace the lagging managers.
        Array.ForEach(behind, machine => TurnOff(machine));
        Shop.Open();
        RunFor(TimeSpan.FromSeconds(behind.Length == 0 ? 3 : 15));

        bool cutsPower = Pick(true, false, false);
        TurnOff(victim, cutsPower: cutsPower);
        DiskCorruption corruption = DiskCorruption.Inject(victim.Directory.Disk, ["/state", "/state/raft"], earlier, cutsPower, Random);
        Note($"{victim.Name}: {corruption}");
        if (behind.Length > 0 && !corruption.MayBeUndetectable)
        {
            Array.ForEach(intact, machine => TurnOff(machine));
        }

        Array.ForEach(behind, StartAgain);
        RunFor(corruption.MayBeUndetectable ? 2 * FailoverTime : TimeSpan.Zero);
        StartAgain(victim);
        RunFor(fault.Length);
        Settle(withSchedule: false);
        Require(Machines.All(m => m.Node.ClusterId == cluster), "a single corrupt file destroyed the cluster's state");
    }
}
