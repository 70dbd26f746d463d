// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Orchestration;
using Swarm.Store;
using SpecRule = Swarm.Specs.SpecRule;
using SpecValidator = Swarm.Specs.SpecValidator;

namespace Swarm.Manager.ControlApi;

/// <summary>Checks the references of a service to other objects: networks, ports, secrets and configs.</summary>
internal static class ServiceReferences
{
    /// <summary>Rejects a spec that refers to missing objects, or that conflicts with another service.</summary>
    /// <param name="state">The store.</param>
    /// <param name="spec">The spec.</param>
    /// <param name="serviceId">The id of the service. Empty for a new service.</param>
    /// <returns>The spec to store. It contains the ids of networks instead of their names.</returns>
    public static ServiceSpec Check(IStoreReader state, ServiceSpec spec, string serviceId)
    {
        ServiceSpec resolved = Networks(state, spec);
        PortChecks.RequireAvailable(state, resolved, serviceId);
        Data(state, resolved);
        Order(state, resolved);
        if (ScaledReplicas.FindRange(resolved) is not null)
        {
            ScalingSettings.Validate(resolved, id => state.Get<Network>(id)?.IsNodeLocal() == false);
        }

        return resolved;
    }

    // The other services can be created later. But a service must not wait for a service that waits for it.
    private static void Order(IStoreReader state, ServiceSpec spec)
    {
        string own = spec.Annotations.Name;
        var known = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var paths = new Queue<(string Name, string Path)>();
        Add(StartOrder.GetServices(spec.Annotations), own);
        while (paths.TryDequeue(out (string Name, string Path) next))
        {
            ControlRules.StartOrderCycle.Require(!next.Name.Equals(own, StringComparison.OrdinalIgnoreCase), own, next.Path);
            if (known.Add(next.Name) && state.GetByName<Service>(next.Name) is { } service)
            {
                Add(StartOrder.GetServices(service.Spec?.Annotations), next.Path);
            }
        }

        void Add(IEnumerable<string> names, string path)
        {
            foreach (string name in names)
            {
                paths.Enqueue((name, $"{path} after {name}"));
            }
        }
    }

    private static ServiceSpec Networks(IStoreReader state, ServiceSpec spec)
    {
        RepeatedField<NetworkAttachmentConfig> networks = spec.Task.Networks;
        if (networks.Count > 0)
        {
            NetworkAttachmentConfig[] resolved = [.. networks.Select(n => WithId(state, n))];
            var known = new HashSet<string>(StringComparer.Ordinal);
            NetworkAttachmentConfig? twice = Array.Find(resolved, n => !known.Add(n.Target));
            ControlRules.NetworkTwice.Require(twice is null, NameOf(state, twice));
            HostNetwork(state, spec, resolved);
            spec = resolved.SequenceEqual(networks) ? spec : spec.WithTask(spec.Task.WithNetworks(resolved));
        }

#pragma warning disable CS0612 // Old clients still send networks here.
        return spec.Networks.Count == 0 ? spec : spec.WithNetworks(spec.Networks.Select(n => WithId(state, n)));
#pragma warning restore CS0612
    }

    private static NetworkAttachmentConfig WithId(IStoreReader state, NetworkAttachmentConfig attachment)
    {
        Network? network = state.Get<Network>(attachment.Target) ?? state.GetByName<Network>(attachment.Target);
        ControlRules.NetworkFound.Require(network is not null, attachment.Target);
        ControlRules.NetworkIngress.Require(!network!.IsIngress(), network!.Spec?.Annotations?.Name);
        return attachment.Target == network!.Id ? attachment : attachment.WithTarget(network!.Id);
    }

    // Tasks in the network of their node have no address in other networks.
    private static void HostNetwork(IStoreReader state, ServiceSpec spec, NetworkAttachmentConfig[] networks)
    {
        NetworkAttachmentConfig? host = Array.Find(networks, n => state.Get<Network>(n.Target)?.GetDriver() == NetworkObjects.Host);
        ControlRules.NetworkHost.Require(
            host is null || (networks.Length == 1 && !NetworkUsers.NeedsIngress(spec.Endpoint)),
            NameOf(state, host)
        );
    }

    private static string? NameOf(IStoreReader state, NetworkAttachmentConfig? attachment) =>
        attachment is null ? null : state.Get<Network>(attachment.Target)?.Spec?.Annotations?.Name;

    private static void Data(IStoreReader state, ServiceSpec service)
    {
        TaskSpec spec = service.Task;
        IEnumerable<(string Id, string Name)> secrets = (spec.Container?.Secrets ?? [])
            .Select(static s => (s.SecretId, s.SecretName))
            .Concat(References(spec, ResourceType.Secret));
        IEnumerable<(string Id, string Name)> configs = (spec.Container?.Configs ?? [])
            .Select(static c => (c.ConfigId, c.ConfigName))
            .Concat(References(spec, ResourceType.Config));
        Dictionary<string, Secret> foundSecrets = Find<Secret>(state, secrets, ControlRules.SecretFound);
        GatewayChecks.RequireNoKeys(foundSecrets.Values);
        Dictionary<string, Config> foundConfigs = Find<Config>(state, configs, ControlRules.ConfigFound);
        SpecValidator.ValidateTemplates(service, foundSecrets, foundConfigs);
        Versions(service, ResourceType.Secret, foundSecrets.Values.Select(static s => s.Spec?.Annotations));
        Versions(service, ResourceType.Config, foundConfigs.Values.Select(static c => c.Spec?.Annotations));
    }

    // Otherwise a wrong name would have no effect, and the user would wait for updates.
    private static void Versions(ServiceSpec service, ResourceType type, IEnumerable<Annotations?> used)
    {
        IReadOnlyList<string> followed = LatestVersions.Get(service.Annotations, type);
        if (followed.Count == 0)
        {
            return;
        }

        HashSet<string> names = new(used.Select(static a => DataVersion.Of(a).Name), StringComparer.OrdinalIgnoreCase);
        string? unused = followed.FirstOrDefault(name => !names.Contains(name));
        ControlRules.FollowedVersion.Require(
            unused is null,
            type.ToString().ToLowerInvariant(),
            unused,
            LatestVersions.GetLabel(type, unused ?? "")
        );
    }

    private static Dictionary<string, T> Find<T>(IStoreReader state, IEnumerable<(string Id, string Name)> references, SpecRule found)
        where T : class, IStoreObject
    {
        var objects = new Dictionary<string, T>(StringComparer.Ordinal);
        List<string> missing = [];
        foreach ((string id, string name) in references)
        {
            if (state.Get<T>(id) is { } there)
            {
                objects[id] = there;
            }
            else
            {
                missing.Add(name);
            }
        }

        found.Require(missing.Count == 0, string.Join(", ", missing));
        return objects;
    }

    private static IEnumerable<(string Id, string Name)> References(TaskSpec spec, ResourceType type) =>
        spec.ResourceReferences.Where(r => r.ResourceType == type).Select(static r => (r.ResourceId, r.ResourceId));
}
