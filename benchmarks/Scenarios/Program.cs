// SPDX-License-Identifier: Apache-2.0
// Measures parts of the toolkit with the default settings of .NET. eng/checks/bench.sh and eng/checks/soak.sh run this program, and describe the arguments.
// With other arguments, for example --filter '*Append*', BenchmarkDotNet measures parts of Raft.
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using Scenarios;

switch (args)
{
    case ["calibrate", .. string[] rest]:
        return Calibrate.Calibration.Run(rest);
    case ["claims", .. string[] rest]:
        return await ClaimLoad.ClaimScenario.RunAsync(rest);
    case ["limits", .. string[] rest]:
        return await ClaimLoad.ClaimScenario.RunLimitsAsync(rest);
    case ["claims-host", string directory, string address, string peers]:
        return await ClaimLoad.ClaimHost.RunAsync(directory, address, peers);
    case ["converge", .. string[] rest]:
        return await Converge.ConvergeScenario.RunAsync(rest);
    case ["docker", .. string[] rest]:
        return await DockerLoad.DockerScenario.RunAsync(rest);
    case ["failover", string program, string kills]:
        return await ProcessRun.RunAsync(
            (directory, stop) => new Failover.FailoverScenario(program, directory, stop).RunAsync(int.Parse(kills, null))
        );
    case ["shop", string program, string mode]:
        return await ProcessRun.RunAsync(
            (directory, stop) => new ShopTour.ShopScenario(program, directory, stop).RunAsync(stays: mode == "stay")
        );
    case ["inproc", .. string[] rest]:
        return await InProcessLoad.InProcessScenario.RunAsync(rest);
    case ["large-snapshot", .. string[] rest]:
        return await LargeSnapshot.SnapshotScenario.RunAsync(rest);
    case ["net", .. string[] rest]:
        return await NetworkingLoad.NetworkingScenario.RunAsync(rest);
    case ["waiting-clients", .. string[] rest]:
        return await WaitingClients.WaitingScenario.RunAsync(rest);
    case ["raft-core", string seconds]:
        RaftCore.Table.Print(int.Parse(seconds, null));
        return 0;
    case ["raft-log", string seconds]:
        RaftLog.LatencyTable.Print(int.Parse(seconds, null));
        return 0;
    default:
        IEnumerable<Summary> summaries = BenchmarkSwitcher.FromAssembly(typeof(Program).Assembly).Run(args);
        return summaries.Any(static s => s.HasCriticalValidationErrors || s.Reports.Any(static r => !r.Success)) ? 1 : 0;
}
