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
        const string Description = "Move all tasks off the specified nodes and wait until none are left";
        return cli.CreateCommand("drain", Description, [nodes, deadline, onlyPlan, detach], async run =>
        {
            var found = new List<Node>();
            await run.ForEachAsync(nodes, async node => found.Add(await NodeReference.ResolveAsync(run, node)));
            DrainPlan plan = await run.Client.Drains.PlanAsync([.. found.Select(static n => n.Id)], run.Get(deadline), run.Cancellation);
            foreach (string line in plan.Effects.Concat(plan.Warnings.Select(static w => "Warning: " + w)))
            {
                run.Output.WriteLine(line);
            }

            if (run.Get(onlyPlan))
            {
                return;
            }

            await run.Client.Drains.StartAllAsync(plan.NodeIds, run.Get(deadline), run.Cancellation);
            if (!run.Get(detach))
            {
                await WaitAsync(run, plan.NodeIds);
            }
        });
    }

    private static async Task WaitAsync(Invocation run, IReadOnlyList<string> ids)
    {
        var progress = new Reporter<string>(TextWriter.Synchronized(run.Output).WriteLine);
        try
        {
            await Task.WhenAll(ids.Select(id => run.Client.Drains.WaitAsync(id, progress, run.Cancellation)));
        }
        catch (OperationCanceledException)
        {
            await run.Cli.Error.WriteLineAsync(
                "The drain continues in the background. 'swarmctl node activate NODE' cancels it, and "
                    + "'swarmctl node drain NODE --deadline 0s' stops the remaining tasks now."
            );
            throw;
        }
    }
}
