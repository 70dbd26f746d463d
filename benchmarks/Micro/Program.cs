// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using Micro;
using Micro.Costs;
using Micro.Managers;
using Micro.RaftCore;
using Micro.RaftLog;

const string Usage = """
    usage: Micro costs [ROW...]                         control plane time and allocations per task
           Micro job-json                               what the checks add to serializing a job
           Micro managers [SECONDS] [ROW[:CALLERS]...]  manager write throughput; ROW is three, control, bulk or one
           Micro raft-core SECONDS                      Raft commits in memory
           Micro raft-log SECONDS                       durable Raft log appends
           Micro --filter PATTERN [OPTION...]           BenchmarkDotNet benchmarks; --help lists the options
    """;

switch (args)
{
    case ["costs", .. string[] rows]:
        await CostTable.PrintAsync(rows);
        break;
    case ["job-json"]:
        JobJsonTable.Print();
        break;
    case ["managers", .. string[] rest]:
        await ManagerTable.RunAsync(rest);
        break;
    case ["raft-core", string seconds]:
        Table.Print(int.Parse(seconds, null));
        break;
    case ["raft-log", string seconds]:
        LatencyTable.Print(int.Parse(seconds, null));
        break;
    case [['-', ..], ..]:
        IEnumerable<Summary> summaries = BenchmarkSwitcher.FromAssembly(typeof(Program).Assembly).Run(args);
        Environment.ExitCode = summaries.Any(static s => s.HasCriticalValidationErrors || s.Reports.Any(static r => !r.Success)) ? 1 : 0;
        break;
    default:
        Console.Error.WriteLine(Usage);
        Environment.ExitCode = 2;
        break;
}
