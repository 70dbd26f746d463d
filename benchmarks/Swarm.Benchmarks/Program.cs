// SPDX-License-Identifier: Apache-2.0
// usage: Swarm.Benchmarks costs [ROW...]      prints what the control plane costs; Costs/CostTable.cs has the names of the rows
//        Swarm.Benchmarks managers ...        measures changes on complete managers; see eng/checks/bench.sh
//        Swarm.Benchmarks --filter '*Store*'  runs benchmarks with BenchmarkDotNet
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using Swarm.Benchmarks.Costs;

if (args is ["costs", .. string[] rows])
{
    await CostTable.PrintAsync(rows);
}
else if (args is ["managers", .. string[] rest])
{
    await Managers.ManagerTable.RunAsync(rest);
}
else
{
    IEnumerable<Summary> summaries = BenchmarkSwitcher.FromAssembly(typeof(Program).Assembly).Run(args);
    Environment.ExitCode = summaries.Any(static s => s.HasCriticalValidationErrors || s.Reports.Any(static r => !r.Success)) ? 1 : 0;
}
