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
            Description = "IDs or names of the services whose tasks may move (default: all services)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        Option<bool> apply = new("--apply") { Description = "Move the tasks. Without this flag, the command only shows the plan" };
        Option<ulong?> parallel = Flag.Number("--parallel", "Maximum number of tasks that move at the same time (default 1)");
        Option<ulong?> moves = Flag.Number("--max-moves", "Maximum number of tasks that move (default 100)");
        Option<bool> detach = new("--detach", "-d") { Description = "Do not wait until the tasks have moved" };
        Option<bool> status = new("--status") { Description = "Only show the progress of the last moves" };
        Option<bool> stop = new("--stop") { Description = "Start no more moves. Moves in progress continue" };
        const string Description = "Show or start moves of running tasks from full nodes to empty nodes";
        return cli.CreateCommand("rebalance", Description, [ids, apply, parallel, moves, detach, status, stop], async run =>
        {
            if (run.Get(status) || run.Get(stop))
            {
                Cli.Require(!run.Get(apply), "use --apply, --status or --stop, not several of them");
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
                run.Output.WriteLine("No task would be better on another node.");
            }
            else if (!run.Get(apply))
            {
                run.Output.WriteLine("Nothing has moved. Run the command again with --apply to move these tasks.");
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
            return "No task was moved yet.";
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
            await run.Cli.Error.WriteLineAsync("The moves continue in the background. Use --status to see them, or --stop to end them.");
            throw;
        }

        if (end.State == State.Stopped)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"not all tasks have moved: {end.Message}");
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

        foreach (FixedService service in plan.FixedServices)
        {
            run.Output.WriteLine($"The tasks of {names.Service(service.ServiceId)} do not move: {service.Reason}.");
        }
    }

    private static int ToNumber(ulong value, string flag, int max)
    {
        Cli.Require(value >= 1 && value <= (ulong)max, $"{flag} must be from 1 to {max}");
        return (int)value;
    }
}
