// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Client;

/// <summary>
/// Explains why a service is not being autoscaled. Each message is empty or meant to be appended to a summary. Has no side effects.
/// </summary>
internal static class ScalingNotes
{
    /// <summary>Explains why a service that can scale to zero still has one task.</summary>
    public static string ExplainLastTask(Service service, IEnumerable<Node> nodes)
    {
        if (ScalingSettings.Find(service.Spec) is not { Min: 0 } settings || service.Spec.Replicated.Replicas != 1)
        {
            return "";
        }

        if (
            service.UpdateStatus?.State
            is UpdateState.Updating
                or UpdateState.Paused
                or UpdateState.RollbackStarted
                or UpdateState.RollbackPaused
        )
        {
            return ". The last task will keep running until the update finishes";
        }

        string work = settings.Targets.Any(static t => t.Metric is not null) ? " and all metrics at 0" : "";
        string[] down = [.. nodes.Where(static n => n.Status?.State == NodeStatus.Types.State.Down).Select(NameText.Of)];
        return $". The last task will keep running until the service has had no clients{work} for {GoDuration.Describe(settings.Window)}. "
            + "This period starts once the task is running or has failed. Idle connections and monitoring probes count as clients"
            + (down.Length == 0 ? "" : $". DOWN nodes also count, for up to one hour: {NameText.List(down)}");
    }

    /// <summary>Determines whether a service may have been autoscaled in the past. If not, there is no need to load its history.</summary>
    public static bool CanHaveScaled(Service service) =>
        ScaledReplicas.HasRequestedScaling(service.Spec)
        || ScaledReplicas.FindRange(service.PreviousSpec) is not null
        || service.Spec.Annotations?.Labels.GetValueOrDefault(ScalingSettings.OnLabel) is not null;

    /// <summary>Explains how to re-enable autoscaling for a service.</summary>
    /// <param name="service">A service with no replica range.</param>
    /// <param name="history">The service's specs, oldest first.</param>
    public static string ExplainDisabled(Service service, IEnumerable<ServiceSpec?> history)
    {
        string range = history.Select(ScaledReplicas.FindRange).LastOrDefault(static r => r is not null) is { } last
            ? $"{last.Min}..{last.Max}"
            : "MIN..MAX";
        return $". Autoscaling is off. Turn it on with \"swarmctl service update {service.Spec.Annotations.Name} --replicas {range}\" "
            + "(in C#: ServiceBuilder.Replicas)";
    }
}
