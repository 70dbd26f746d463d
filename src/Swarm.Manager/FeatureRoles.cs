// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Manager;

/// <summary>The policies of a manager's methods: the built-in ones, plus what its features declare. Reads are thread-safe.</summary>
internal sealed class FeatureRoles
{
    private readonly Dictionary<string, MethodPolicy> _policies = new(MethodPolicy.BuiltIn, StringComparer.Ordinal);

    private readonly HashSet<string> _bound = new(StringComparer.Ordinal);

    // HTTP routing ignores case.
    private readonly Dictionary<string, ManagerFeature> _services = new(StringComparer.OrdinalIgnoreCase);

    /// <exception cref="ArgumentException">A declaration is invalid.</exception>
    public FeatureRoles(IEnumerable<ManagerFeature> features)
    {
        foreach (ManagerFeature feature in features)
        {
            foreach ((string method, MethodPolicy policy) in feature.Declared.Methods)
            {
                AllowedCallers callers = policy.Callers;
                if (method.Split('/') is not ["", var service, var name] || service.Length == 0 || name.Length == 0)
                {
                    throw new ArgumentException($"Feature '{feature.Name}' declares roles for '{method}'. Use /package.Service/Method.");
                }

                if (callers == AllowedCallers.None || callers.HasFlag(AllowedCallers.Anyone))
                {
                    throw new ArgumentException($"Feature '{feature.Name}' opens {method} to '{callers}'. List only authenticated roles.");
                }

                Reserve(service, feature);

                // A local call is always allowed on the leader, so it must also be allowed when a follower forwards it.
                _policies.Add(method, policy with { Callers = callers | AllowedCallers.Manager });
            }
        }
    }

    public IReadOnlyDictionary<string, MethodPolicy> All => _policies;

    public AllowedCallers Of(string method) => GetPolicy(method).Callers;

    public MethodPolicy GetPolicy(string method) => _policies.GetValueOrDefault(method) ?? new MethodPolicy(AllowedCallers.None);

    /// <summary>Reserves a whole service, because transports, forwarding and retries treat some services specially.</summary>
    /// <exception cref="ArgumentException">The service is built in, or belongs to another feature.</exception>
    public void Reserve(string service, ManagerFeature feature)
    {
        if (_services.TryGetValue(service, out ManagerFeature? owner) ? owner != feature : IsBuiltIn($"/{service}/"))
        {
            throw new ArgumentException(
                $"Feature '{feature.Name}' uses the service {service}, which belongs to '{owner?.Name ?? "Swarm"}'. Rename the service."
            );
        }

        _services[service] = feature;
    }

    /// <summary>Records that a method has a handler. Listeners bind on first use, so they would not notice a second one.</summary>
    /// <exception cref="ArgumentException">The method already has a handler.</exception>
    public void MarkBound(string method, ManagerFeature feature)
    {
        if (!_bound.Add(method))
        {
            throw new ArgumentException($"Feature '{feature.Name}' adds {method} twice. Call AddService once for each service.");
        }
    }

    private static bool IsBuiltIn(string prefix) =>
        prefix.StartsWith("/docker.swarmkit.", StringComparison.OrdinalIgnoreCase)
        || MethodPolicy.BuiltIn.Keys.Any(method => method.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));
}
