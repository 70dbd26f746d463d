// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Converts the key <c>depends_on</c> to the label for the start order. <c>docker stack deploy</c> ignores this key.</summary>
internal static class DependencyConverter
{
    private const string Key = "depends_on";

    /// <summary>Sets the label of all services that start after others.</summary>
    /// <param name="services">The keys and the long forms of all services.</param>
    /// <param name="specs">Their specs, in the same order. They change.</param>
    /// <param name="names">The names of the stack.</param>
    /// <param name="scope">Collects warnings.</param>
    /// <exception cref="SwarmException">A service is missing, or services wait for each other.</exception>
    public static void Apply(IReadOnlyList<ComposeEntry> services, IReadOnlyList<ServiceSpec> specs, StackNames names, ComposeScope scope)
    {
        Dictionary<string, ServiceSpec> specOf = services
            .Zip(specs)
            .ToDictionary(static s => s.First.Key, static s => s.Second, StringComparer.Ordinal);
        RequireNoCircle(services);
        foreach (ComposeEntry service in services)
        {
            var first = new List<string>();
            foreach (ComposeEntry dependency in GetDependencies(service))
            {
                var options = (ComposeMap)dependency.Value;
                if (!specOf.TryGetValue(dependency.Key, out ServiceSpec? other))
                {
                    bool isRequired = options.Parse("required", ComposeText.ParseFlag, true);
                    ComposeRules.Undefined.Require(!isRequired, dependency.At, "service", dependency.Key);
                    continue;
                }

                // A service without tasks would never be ready.
                if (other.Replicated is { Replicas: 0 } && ScaledReplicas.FindRange(other) is null)
                {
                    continue;
                }

                bool mustComplete = options.Text("condition") == "service_completed_successfully";
                if (mustComplete && !BatchJobRuns.IsBatchJob(other))
                {
                    RequireEnd(dependency, other, scope);
                }

                first.Add(names.Scope(dependency.Key) + (mustComplete ? StartOrder.CompletionSuffix : ""));
            }

            // A label in the file has priority.
            if (first.Count > 0)
            {
                specOf[service.Key].Annotations.Labels.TryAdd(StartOrder.Label, StartOrder.Format(first));
            }
        }
    }

    // Docker Compose restarts no service by default. In a cluster, the tasks of a service start again when they end.
    private static void RequireEnd(ComposeEntry dependency, ServiceSpec spec, ComposeScope scope)
    {
        spec.Task.Restart ??= new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.OnFailure };
        if (spec.Task.Restart.Condition == RestartPolicy.Types.RestartCondition.Any)
        {
            scope.Warn(
                dependency.At,
                $"the restart policy of {dependency.Key} starts it again each time it has completed: use restart: on-failure"
            );
        }
    }

    private static IReadOnlyList<ComposeEntry> GetDependencies(ComposeEntry service) => ((ComposeMap)service.Value).Map(Key)?.Entries ?? [];

    // Removes all services that need no other service, or that no other service needs. The remaining services need each other.
    private static void RequireNoCircle(IReadOnlyList<ComposeEntry> services)
    {
        int count;
        do
        {
            count = services.Count;
            services = [.. services.Where(s => services.Any(o => Needs(s, o)) && services.Any(o => Needs(o, s)))];
        } while (services.Count < count);

        if (count > 0)
        {
            ComposeMap dependencies = ((ComposeMap)services[0].Value).Map(Key)!;
            throw ComposeRules.Circle.Rejection(dependencies.At, string.Join(", ", services.Select(static s => s.Key)));
        }
    }

    private static bool Needs(ComposeEntry service, ComposeEntry other) => GetDependencies(service).Any(d => d.Key == other.Key);
}
