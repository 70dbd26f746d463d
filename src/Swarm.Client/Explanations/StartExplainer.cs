// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Detects start dependencies that cannot become ready without user intervention. Has no side effects.</summary>
/// <param name="services">All services in the cluster, or null if unknown.</param>
/// <param name="tasks">All tasks in the cluster.</param>
internal sealed class StartExplainer(IReadOnlyCollection<Service>? services, IReadOnlyCollection<ClusterTask> tasks)
{
    /// <summary>Finds the first dependency that is stuck.</summary>
    /// <param name="names">The names of the services that must be ready first.</param>
    /// <returns>A phrase that can follow "waits for" and a suggested fix, or null if no dependency is stuck.</returns>
    public (string Problem, string Advice)? Find(IReadOnlyList<string> names)
    {
        foreach (string name in services is null ? [] : names)
        {
            Service? other = services!.FirstOrDefault(s =>
                string.Equals(ObjectNaming.GetName(s), name, StringComparison.OrdinalIgnoreCase)
            );
            if (other is null)
            {
                return ($"service {name}, which does not exist", $"Create the service {name}, or select other services with --start-after");
            }

            if (Explain(other, name) is { } found)
            {
                return found;
            }
        }

        return null;
    }

    private (string Problem, string Advice)? Explain(Service other, string name)
    {
        ServiceProgress progress = ServiceProgress.Of(other, [.. tasks.Where(t => t.ServiceId == other.Id)]);
        return progress switch
        {
            { IsBatchJob: true, Phase: ServicePhase.Stopped } => (
                $"batch job {name}, which has failed: {progress.Reason}",
                $"Fix the batch job {name} and rerun it with \"swarmctl service update {name} --force\" (in C#: increment Task.ForceUpdate)"
            ),
            { IsBatchJob: false, Running: 0, Phase: ServicePhase.Stopped } => (
                $"service {name}, which has stopped: {progress.Reason}",
                $"Fix the service {name} and restart it with \"swarmctl service update {name} --force\" (in C#: increment Task.ForceUpdate)"
            ),
            { IsBatchJob: false, Running: 0 } when other.Spec?.Replicated is { Replicas: 0 } => (
                $"service {name}, which has 0 replicas",
                $"Start the service {name} with \"swarmctl service scale {name}=1\" (in C#: ServiceBuilder.Replicas)"
            ),
            { IsBatchJob: false, Running: 0, Reason.Length: > 0 } => (
                $"service {name}, which has no running task",
                $"Find out why with \"swarmctl service why {name}\" (in C#: Services.ExplainAsync)"
            ),
            _ => null,
        };
    }
}
