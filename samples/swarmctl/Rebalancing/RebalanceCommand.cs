// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Globalization;
using Swarm.Api.Ext;
using Swarm.Core;
using State = Swarm.Api.Ext.RebalanceStatus.Types.State;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl service rebalance</c> command, which performs a dry run by default.</summary>
internal static class RebalanceCommand
{
    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Argument<string[]> ids = new("service ID")
        {
            Description = "IDs or names of the services to rebalance (default: all services)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<bool> apply = new("--apply") { Description = "Move the tasks. Without this flag, the command only shows the plan" };
        Option<ulong?> parallel = Flag.Number("--parallel", "Maximum number of tasks to move simultaneously (default 1)");
        Option<ulong?> moves = Flag.Number("--max-moves", "Maximum number of tasks to move (default 100)");
        Option<bool> detach = new("--detach", "-d") { Description = "Exit immediately instead of waiting for the tasks to move" };
        Option<bool> status = new("--status") { Description = "Only show the progress of the latest rebalance" };
        Option<bool> stop = new("--stop") { Description = "Stop rebalancing. Moves already in progress continue" };
        const string Description = "Plan or start moving running tasks from busy nodes to underused nodes";
        return cli.CreateCommand("rebalance", Description, [ids, apply, parallel, moves, detach, status, stop], async run =>
        {
            if (run.Get(status) || run.Get(stop))
            {
                Cli.Require(!run.Get(apply), "use only one of --apply, --status and --stop");
                RebalanceStatus last = run.Get(stop)
                    ? await run.Client.Rebalancing.StopAsync(run.Cancellation)
                    : await run.Client.Rebalancing.GetStatusAsync(run.Cancellation);
                run.Output.WriteLine(Line(last));
                return;
            }

            int maxMoves = ToNumber(run.Get(moves) ?? 100, "--max-moves", 1_000);
            int maxParallel = ToNumber(run.Get(parallel) ?? 1, "--parallel", 100);
            RebalancePlan plan = await run.Client.Rebalancing.GetPlanAsync(run.Result.GetValue(ids), maxMoves, run.Cancellation);
            Print(run, plan, await run.ReadNamesAsync());
            if (plan.Moves.Count == 0)
            {
                run.Output.WriteLine("No tasks need to move.");
            }
            else if (!run.Get(apply))
            {
                run.Output.WriteLine("No tasks were moved. Rerun the command with --apply to move them.");
            }
            else
            {
                await run.Client.Rebalancing.StartAsync(plan, maxParallel, run.Cancellation);
                await WaitAsync(run, run.Get(detach));
            }
        });
    }

    /// <summary>Formats rebalancing progress on one line.</summary>
    /// <param name="status">The rebalance status.</param>
    internal static string Line(RebalanceStatus status)
    {
        if (status.State == State.None)
        {
            return "No tasks have been moved yet.";
        }

        string skipped = status.Skipped == 0 ? "" : $", {status.Skipped} no longer possible";
        string active = status.InProgress.Count == 0 ? "" : $", {status.InProgress.Count} in progress";
        string end = status.State switch
        {
            State.Completed => ", completed",
            State.Stopped => $", stopped: {status.Message}",
            _ => "",
        };
        return $"{status.Moved}/{status.Requested} moved{skipped}{active}{end}";
    }

    private static async Task WaitAsync(Invocation run, bool isDetached)
    {
        if (isDetached)
        {
            return;
        }

        RebalanceStatus end;
        try
        {
            end = await run.Client.Rebalancing.WaitAsync(
                new Reporter<RebalanceStatus>(s => run.Output.WriteLine(Line(s))),
                run.Cancellation
            );
        }
        catch (OperationCanceledException)
        {
            await run.Cli.Error.WriteLineAsync("Rebalancing continues in the background. Use --status to check it or --stop to stop it.");
            throw;
        }

        if (end.State == State.Stopped)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"not all tasks were moved: {end.Message}");
        }
    }

    private static void Print(Invocation run, RebalancePlan plan, Names names)
    {
        if (plan.Moves.Count > 0)
        {
            TextTable
                .Of(
                    plan.Moves,
                    ("Task", m => $"{names.Service(m.ServiceId)}.{m.Slot}"),
                    ("From", m => names.Node(m.FromNodeId)),
                    ("To", m => names.Node(m.ToNodeId))
                )
                .WriteTo(run.Output);
            run.Output.WriteLine();
            TextTable
                .Of(
                    plan.Nodes,
                    ("Node", n => names.Node(n.NodeId)),
                    ("Tasks Now", static n => n.Before.ToString(CultureInfo.InvariantCulture)),
                    ("Tasks After", static n => n.After.ToString(CultureInfo.InvariantCulture))
                )
                .WriteTo(run.Output);
            run.Output.WriteLine();
        }

        foreach (ExcludedService service in plan.ExcludedServices)
        {
            run.Output.WriteLine($"Not moving the tasks of {names.Service(service.ServiceId)}: {service.Reason}.");
        }
    }

    private static int ToNumber(ulong value, string flag, int max)
    {
        Cli.Require(value >= 1 && value <= (ulong)max, $"{flag} must be between 1 and {max}");
        return (int)value;
    }
}
