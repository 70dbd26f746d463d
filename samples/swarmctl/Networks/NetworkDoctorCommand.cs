// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl network doctor</c> command.</summary>
internal static class NetworkDoctorCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Option<string[]> networks = Flag.List("--network", "Networks to check (default: all networks used by running tasks)", "name");
        Option<bool> repair = new("--repair") { Description = "Replace tasks that have lost network connectivity" };
        Option<TimeSpan?> timeout = Flag.Duration("--timeout", "Maximum time to wait for the nodes (default 2m0s)");
        const string Description = "Check DNS names, published ports and node-to-node connectivity, and show who can fix each problem";
        return cli.CreateCommand("doctor", Description, [networks, repair, timeout], async run =>
        {
            var options = new NetworkDoctorOptions();
            options.Timeout = run.Get(timeout) ?? options.Timeout;
            Cli.Require(options.Timeout > TimeSpan.Zero, "--timeout must be greater than 0s");
            foreach (string network in run.Get(networks) ?? [])
            {
                options.Networks.Add(network);
            }

            var doctor = new NetworkDoctor(run.Client);
            NetworkReport report = await doctor.CheckAsync(options, run.Cancellation);
            Print(run.Output, report);
            if (run.Get(repair) && await doctor.RepairAsync(report, run.Cancellation) is > 0 and var replaced)
            {
                await run.Output.WriteLineAsync($"Replaced {Human.Count(replaced, "task")}. Checking again.");
                report = await doctor.CheckAsync(options, run.Cancellation);
                Print(run.Output, report);
            }

            if (report.Problems.Count > 0)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"found {Human.Count(report.Problems.Count, "problem")}, see above"
                );
            }
        });
    }

    /// <summary>Prints a report.</summary>
    internal static void Print(TextWriter output, NetworkReport report)
    {
        string names = Human.Count(report.Names, "name"),
            addresses = Human.Count(report.Addresses, "address", "addresses");
        output.WriteLine(
            $"Checked {names}, {addresses} and {Human.Count(report.Ports, "published port")} from {Human.Count(report.Nodes, "node")}."
        );
        foreach (string note in report.Notes)
        {
            output.WriteLine($"Note: {note}.");
        }

        foreach (NetworkProblem problem in report.Problems)
        {
            output.WriteLine();
            output.WriteLine($"Problem:        {problem.Description}.");
            output.WriteLine($"Who can fix it: {problem.Owner}.");
            output.WriteLine($"What to do:     {problem.Advice}.");
        }

        if (report.Problems.Count == 0)
        {
            output.WriteLine("No problems found.");
        }
    }
}
