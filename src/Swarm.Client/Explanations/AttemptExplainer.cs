// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Describes what happened to a slot's previous tasks. Has no side effects.</summary>
internal static class AttemptExplainer
{
    /// <summary>Describes a slot's previous tasks.</summary>
    /// <param name="slot">The slot's tasks, oldest first.</param>
    /// <param name="current">The current task, which is excluded.</param>
    /// <returns>The attempts, newest first, with consecutive identical attempts merged.</returns>
    public static IReadOnlyList<SlotAttempt> Explain(List<ClusterTask> slot, ClusterTask current, NodeExplainer nodes)
    {
        var attempts = new List<SlotAttempt>();
        int position = slot.FindIndex(t => t.Id == current.Id);
        for (int i = slot.Count - 1; i >= 0; i--)
        {
            if (slot[i].Id == current.Id)
            {
                continue;
            }

            ClusterTask? next = i + 1 < slot.Count ? slot[i + 1] : null;
            bool isWithdrawn = i > position && slot[i].ObservedState() == TaskState.Shutdown;
            string text = isWithdrawn ? "a replacement was canceled" : Describe(slot[i], next, nodes);
            if (attempts is [.., { } last] && last.Text == text)
            {
                attempts[^1] = last with { Count = last.Count + 1 };
            }
            else
            {
                bool hasFailed = slot[i].ObservedState() is TaskState.Failed or TaskState.Rejected or TaskState.Orphaned;

                // A task that has not reported stopping still carries its start time, so use its replacement's creation time.
                bool isReplaced = !slot[i].ObservedState().IsTerminal() && !slot[i].MustRun() && next is not null;
                DateTimeOffset? at = (isReplaced ? next!.Meta?.CreatedAt : slot[i].Status?.Timestamp).ToTime();
                attempts.Add(new SlotAttempt(slot[i].Id, text, at, 1) { HasFailed = hasFailed });
            }
        }

        return attempts;
    }

    /// <summary>Briefly describes a task's outcome.</summary>
    /// <returns>A phrase such as "failed".</returns>
    public static string DescribeOutcome(ClusterTask task) =>
        task.ObservedState() switch
        {
            TaskState.Complete => "exited without an error",
            TaskState.Failed => "failed",
            TaskState.Rejected => "was rejected",
            TaskState.Orphaned => "was lost",
            _ => "was stopped",
        };

    /// <summary>Gets the reason a task stopped.</summary>
    /// <returns>The error or container exit code, or an empty string if there was no error.</returns>
    public static string ReasonOf(ClusterTask task)
    {
        string error = task.GetProblem();
        bool hasFailed = task.ObservedState() == TaskState.Failed;
        return error.Length == 0 && hasFailed && task.Status?.Container is { ExitCode: not 0 and var code }
            ? string.Create(CultureInfo.InvariantCulture, $"exit code {code}")
            : error;
    }

    private static string Describe(ClusterTask task, ClusterTask? next, NodeExplainer nodes)
    {
        string where = task.NodeId.Length > 0 ? " on " + nodes.NameOf(task.NodeId) : "";
        if (!task.ObservedState().IsTerminal())
        {
            bool isLost = nodes.Find(task.NodeId) is not { Status.State: NodeStatus.Types.State.Ready };
            if (task.NodeId.Length == 0)
            {
                return "was never assigned to a node";
            }

            if (isLost)
            {
                return $"was replaced because {nodes.NameOf(task.NodeId)} is not READY";
            }

            if (task.DesiredState <= TaskState.Complete)
            {
                return $"is still running{where}";
            }

            return $"is stopping{where}";
        }

        if (task.NodeId.Length == 0 && task.ObservedState() == TaskState.Shutdown)
        {
            return "was never assigned to a node";
        }

        bool isUpdate =
            task.ObservedState() == TaskState.Shutdown
            && next is not null
            && !Equals(next.SpecVersion, task.SpecVersion)
            && Differ(task, next);
        string reason = ReasonOf(task) is { Length: > 0 } error ? ": " + error : "";
        return isUpdate ? $"was replaced by an update{where}" : DescribeOutcome(task) + where + reason;
    }

    // Changing labels or the replica count also bumps the spec version, without replacing any tasks.
    private static bool Differ(ClusterTask task, ClusterTask next) =>
        !SpecNormalizer.HasSameWork(task.Spec, next.Spec)
        || !Equals(task.Spec?.Placement ?? new Placement(), next.Spec?.Placement ?? new Placement())
        || PublishedService.GetGatewayPort(task) != PublishedService.GetGatewayPort(next)
        || !Equals(task.Endpoint?.Spec ?? new EndpointSpec(), next.Endpoint?.Spec ?? new EndpointSpec());
}
