// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api.Objects;
using Swarm.Client;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl node drain</c> command.</summary>
internal static class DrainCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Argument<string[]> nodes = ObjectArguments.Ids("node", help: NodeReference.SelfHelp);
        Option<TimeSpan?> deadline = Flag.Duration(
            "--deadline",
            "Time before remaining tasks are stopped even without a replacement (default 1h; 0s stops all tasks now)"
        );
        Option<bool> onlyPlan = new("--dry-run") { Description = "Only print what would move and what would stop" };
        Option<bool> detach = new("--detach", "-d") { Description = "Exit immediately instead of waiting for the tasks to move" };
        Option<bool> moveData = new("--move-data")
        {
            Description = "First move the local volumes of services and sandboxes. Each service is down while its volumes are copied",
        };
        const string Description = "Move all tasks off the specified nodes and wait until none are left";
        return cli.CreateCommand("drain", Description, [nodes, deadline, moveData, onlyPlan, detach], async run =>
        {
            Cli.Require(
                !(run.Get(moveData) && run.Get(detach)),
                "--move-data has to wait for the volumes, so it can't be used with --detach"
            );
            var options = new DrainOptions { Deadline = run.Get(deadline), MoveData = run.Get(moveData) };
            var found = new List<Node>();
            await run.ForEachAsync(nodes, async node => found.Add(await NodeReference.ResolveAsync(run, node)));
            DrainPlan plan = await run.Client.Drains.PlanAsync([.. found.Select(static n => n.Id)], options, run.Cancellation);
            foreach (string line in plan.Effects.Concat(plan.Warnings.Select(static w => "Warning: " + w)))
            {
                run.Output.WriteLine(line);
            }

            if (plan.BytesToMove > 0)
            {
                run.Output.WriteLine($"{Human.Bytes(plan.BytesToMove)} will move in total.");
            }

            if (run.Get(onlyPlan))
            {
                return;
            }

            await (
                run.Get(detach)
                    ? run.Client.Drains.StartAllAsync(plan.NodeIds, options.Deadline, run.Cancellation)
                    : DrainAsync(run, plan.NodeIds, options)
            );
        });
    }

    private static async Task DrainAsync(Invocation run, IReadOnlyList<string> ids, DrainOptions options)
    {
        using var bar = new DataProgressBar(run.Cli);
        options.MoveProgress = bar;
        options.Progress = new Reporter<string>(line =>
        {
            bar.Clear();
            run.Output.WriteLine(line);
        });
        try
        {
            DrainResult result = await run.Client.Drains.RunAsync(ids, options, run.Cancellation);
            await run.WarnAsync(result.Warnings);
            if (options.MoveData && result.IsEmpty)
            {
                await run.Output.WriteLineAsync("Nothing that the cluster needs is left behind.");
            }
        }
        catch (OperationCanceledException)
        {
            bar.Clear();
            string state = options.MoveData ? "An unfinished move is undone. If the drain has started, it" : "The drain";
            await run.Cli.Error.WriteLineAsync(
                $"{state} continues in the background. 'swarmctl node activate NODE' cancels it, and "
                    + "'swarmctl node drain NODE --deadline 0s' stops the remaining tasks now."
            );
            throw;
        }
    }
}
