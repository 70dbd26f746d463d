// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Converts <c>depends_on</c>, which <c>docker stack deploy</c> ignores, to the start order label.</summary>
internal static class DependencyConverter
{
    private const string Key = "depends_on";

    /// <summary>Sets the start order label on each service that has dependencies.</summary>
    /// <param name="services">The key and normalized definition of each service.</param>
    /// <param name="specs">The specs to modify, in the same order.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <param name="scope">Collects warnings.</param>
    /// <exception cref="SwarmException">A dependency is undefined or circular.</exception>
    public static void Apply(IReadOnlyList<ComposeEntry> services, IReadOnlyList<ServiceSpec> specs, StackNames names, ComposeScope scope)
    {
        Dictionary<string, ServiceSpec> specOf = services
            .Zip(specs)
            .ToDictionary(static s => s.First.Key, static s => s.Second, StringComparer.Ordinal);
        RequireNoCycle(services);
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
                if (other.Replicated?.Replicas == 0 && ScaledReplicas.FindRange(other) is null)
                {
                    continue;
                }

                bool mustComplete = options.Text("condition") == "service_completed_successfully";
                if (mustComplete && !BatchJobRuns.IsBatchJob(other))
                {
                    RequireCompletable(dependency, other, scope);
                }

                first.Add(names.Scope(dependency.Key) + (mustComplete ? TaskSettings.CompletionSuffix : ""));
            }

            // An explicit label in the file takes precedence.
            if (first.Count > 0)
            {
                specOf[service.Key].Annotations.Labels.TryAdd(TaskSettings.StartAfterLabel, string.Join(',', first));
            }
        }
    }

    // Unlike Docker Compose, a cluster restarts exited tasks by default. Default to on-failure so that the dependency can complete.
    private static void RequireCompletable(ComposeEntry dependency, ServiceSpec spec, ComposeScope scope)
    {
        spec.Task.Restart ??= new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.OnFailure };
        if (spec.Task.Restart.Condition == RestartPolicy.Types.RestartCondition.Any)
        {
            scope.Warn(
                dependency.At,
                $"the restart policy of {dependency.Key} restarts it every time it completes: use restart: on-failure"
            );
        }
    }

    private static IReadOnlyList<ComposeEntry> GetDependencies(ComposeEntry service) => ((ComposeMap)service.Value).Map(Key)?.Entries ?? [];

    // Repeatedly prune services that have no dependencies or no dependents. If any remain, there is a cycle.
    private static void RequireNoCycle(IReadOnlyList<ComposeEntry> services)
    {
        int count;
        do
        {
            count = services.Count;
            HashSet<string> names = [.. services.Select(static s => s.Key)];
            HashSet<string> needed = [.. services.SelectMany(GetDependencies).Select(static d => d.Key)];
            services = [.. services.Where(s => needed.Contains(s.Key) && GetDependencies(s).Any(d => names.Contains(d.Key)))];
        } while (services.Count < count);

        if (count > 0)
        {
            ComposeMap dependencies = ((ComposeMap)services[0].Value).Map(Key)!;
            throw ComposeRules.Cycle.Rejection(dependencies.At, string.Join(", ", services.Select(static s => s.Key)));
        }
    }
}
