// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl stats</c> command, a cluster-wide equivalent of <c>docker stats</c>.</summary>
internal static class StatsCommand
{
    // Moves the cursor to the top left and clears the screen.
    private const string Clear = "\u001b[H\u001b[J";

    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI environment.</param>
    public static Command Build(Cli cli)
    {
        Argument<string[]> ids = new("service ID")
        {
            Description = "Service IDs or names (default: all tasks)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<string?> by = Flag.OneOf("--by", "Show one row per task (default), service or node", "task", "service", "node");
        Option<bool> once = new("--no-stream") { Description = "Print the statistics once and exit (default when not in a terminal)" };
        var flags = new ListFlags();
        const string Description = "Show the CPU and memory usage of tasks";
        return cli.CreateCommand("stats", Description, [ids, by, once, .. flags.Symbols], async run =>
        {
            var selection = new ReadUsageRequest();
            foreach (string reference in run.Result.GetValue(ids) ?? [])
            {
                selection.ServiceIds.Add((await run.Client.Services.ResolveAsync(reference, run.Cancellation)).Id);
            }

            bool continues = cli.IsLive && !run.Get(once) && !run.Get(flags.Quiet) && run.Get(flags.Format.Option) is null;
            await foreach (UsageReport report in run.Client.Tasks.ReadUsageAsync(selection, run.Cancellation))
            {
                await PrintAsync(run, flags, run.Get(by) ?? "task", report, continues);
                if (!continues)
                {
                    return;
                }
            }
        });
    }

    private static async Task PrintAsync(Invocation run, ListFlags flags, string by, UsageReport report, bool continues)
    {
        IReadOnlyList<ClusterTask> tasks = by == "task" ? await run.Client.Tasks.ListAsync(cancellationToken: run.Cancellation) : [];
        Names names = await run.ReadNamesAsync();
        List<UsageRow> rows = UsageRow.Create(by, report.Tasks, tasks, names);
        if (continues)
        {
            await run.Output.WriteAsync(Clear);
        }

        List<Struct> objects = [.. rows.Select(static row => row.ToMessage())];
        run.PrintList(flags, objects, static o => o.Fields["id"].StringValue, () => UsageRow.ToTable(by, rows));
        if (report.MissingNodeIds.Count > 0)
        {
            string nodes = string.Join(", ", report.MissingNodeIds.Select(names.Node));
            await run.Cli.Error.WriteLineAsync(
                $"Warning: no statistics from {nodes}. These nodes are either disconnected or Docker Engines."
            );
        }
    }
}
