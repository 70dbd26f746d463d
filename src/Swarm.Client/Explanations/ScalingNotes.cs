// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Client;

/// <summary>Explains why automatic scaling does not change a service. Each text continues a summary, or is empty. Pure functions.</summary>
internal static class ScalingNotes
{
    /// <summary>Explains what keeps the last task of a service that can scale to zero.</summary>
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
            return ". The last task stays until the update has ended";
        }

        string work = settings.Targets.Any(static t => t.Metric is not null) ? " and only metrics of 0" : "";
        string[] down = [.. nodes.Where(static n => n.Status?.State == NodeStatus.Types.State.Down).Select(NameText.Of)];
        return $". The last task stays until the service has had no clients{work} for {GoDuration.Format(settings.Window)}. "
            + "This time starts when the task runs or has failed. Idle connections and the checks of monitoring systems count as clients"
            + (down.Length == 0 ? "" : $". Nodes that are DOWN count, too, for at most one hour: {NameText.List(down)}");
    }

    /// <summary>Gets whether a service without a range can have had one. Only then is its history needed.</summary>
    public static bool CanHaveScaled(Service service) =>
        DeployedReplicas.HasRequestedScaling(service.Spec)
        || ScaledReplicas.FindRange(service.PreviousSpec) is not null
        || LabelValues.Find(service.Spec.Annotations, ScalingSettings.OnLabel) is not null;

    /// <summary>Explains how to start the scaling of a service again.</summary>
    /// <param name="service">The service. It has no range.</param>
    /// <param name="history">Its specs, the oldest first.</param>
    public static string ExplainEnd(Service service, IEnumerable<ServiceSpec?> history)
    {
        string range = history.Select(ScaledReplicas.FindRange).LastOrDefault(static r => r is not null) is { } last
            ? $"{last.Min}..{last.Max}"
            : "MIN..MAX";
        return $". Automatic scaling is off. Switch it on with \"swarmctl service update {service.Spec.Annotations.Name} --replicas {range}\"";
    }
}
