// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using SpecRule = Swarm.Core.SpecRule;
using SpecValidator = Swarm.Core.Internal.SpecValidator;

namespace Swarm.Manager;

/// <summary>Validates a service's references to networks, secrets, configs and other services.</summary>
internal static class ServiceReferences
{
    /// <summary>Resolves network names to IDs.</summary>
    public static SpecRequest ResolveNetworks(IStoreReader state, SpecRequest change)
    {
        ServiceSpec spec = change.Spec;
        if (spec.Task.Networks.Count == 1 && spec.Task.Networks[0].Target == EgressPolicy.NoneText)
        {
            spec = spec.Clone();
            EgressPolicy.ConvertNoneNetwork(spec.Task);
        }

        NetworkAttachmentConfig[] resolved = [.. spec.Task.Networks.Select(n => WithId(state, n))];
        if (!resolved.SequenceEqual(spec.Task.Networks))
        {
            spec = spec.WithTask(spec.Task.WithNetworks(resolved));
        }

#pragma warning disable CS0612 // Old clients still send networks here.
        if (spec.Networks.Count > 0)
        {
            spec = spec.WithNetworks(spec.Networks.Select(n => WithId(state, n)));
        }
#pragma warning restore CS0612

        return change with { Spec = spec };
    }

    /// <summary>Rejects networks that are missing, or that the service cannot use.</summary>
    public static void CheckNetworks(IStoreReader state, SpecRequest change, SpecViolations violations)
    {
        Network[] networks = [.. (change.Spec.Task?.Networks ?? []).Select(n => FindUsable(state, n, violations)).OfType<Network>()];
        var known = new HashSet<string>(StringComparer.Ordinal);
        Network? twice = Array.Find(networks, n => !known.Add(n.Id));
        violations.Require(ControlRules.NetworkTwice, twice is null, twice?.Spec?.Annotations?.Name);

        // Tasks that use host networking have no address on other networks.
        Network? host = Array.Find(networks, static n => n.GetDriver() == NetworkObjects.Host);
        bool usesOthers = networks.Length > 1 || NetworkUsers.NeedsIngress(change.Spec.Endpoint);
        violations.Require(ControlRules.NetworkHost, host is null || !usesOthers, host?.Spec?.Annotations?.Name);

        // The engine would either ignore the port or give the container external connectivity in order to publish it.
        bool isInternal =
            change.Spec.Task?.Container is not null && networks.Length > 0 && networks.All(static n => n.Spec?.Internal == true);
        bool hasHostPort = change.Spec.Endpoint?.Ports.Any(static p => p.PublishMode == PortConfig.Types.PublishMode.Host) == true;
        violations.Require(ControlRules.NetworkInternalPort, !isInternal || !hasHostPort);

#pragma warning disable CS0612 // Old clients still send networks here.
        foreach (NetworkAttachmentConfig attachment in change.Spec.Networks)
#pragma warning restore CS0612
        {
            FindUsable(state, attachment, violations);
        }
    }

    /// <summary>Rejects removing a secret or config that is in use by a service.</summary>
    public static void RequireUnused(IEnumerable<Service> users, string kind, string name)
    {
        string[] names = [.. users.Select(static s => s.Spec?.Annotations?.Name ?? s.Id).Distinct().Order(StringComparer.Ordinal)];
        ControlRules.DataInUse.Require(names.Length == 0, kind, name, names.Length == 1 ? "service" : "services", string.Join(", ", names));
    }

    /// <summary>Rejects the managers' internal secrets, which must never reach a task or storage plugin.</summary>
    public static void RequireNoKeys(IEnumerable<Secret> secrets)
    {
        Secret? found = secrets.FirstOrDefault(static s => s.Internal);
        ControlRules.SecretInternal.Require(found is null, found?.Spec?.Annotations?.Name);
    }

    /// <summary>Rejects cycles in the start order. Dependencies don't have to exist yet.</summary>
    public static void CheckStartOrder(IStoreReader state, SpecRequest change, SpecViolations violations)
    {
        ServiceSpec spec = change.Spec;
        string own = spec.Annotations.Name;
        var known = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        var paths = new Queue<(string Name, string Path)>();
        Add(spec.Annotations.GetStartDependencies(), own);
        while (paths.TryDequeue(out (string Name, string Path) next))
        {
            violations.Require(ControlRules.StartOrderCycle, !next.Name.Equals(own, StringComparison.OrdinalIgnoreCase), own, next.Path);
            if (known.Add(next.Name) && state.GetByName<Service>(next.Name) is { } service)
            {
                Add((service.Spec?.Annotations).GetStartDependencies(), next.Path);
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

    /// <summary>Rejects secrets and configs that are missing, or that the service cannot use.</summary>
    public static void CheckSecretsAndConfigs(IStoreReader state, SpecRequest change, SpecViolations violations)
    {
        ServiceSpec service = change.Spec;
        if (service.Task is not { } spec)
        {
            return;
        }

        IEnumerable<(string Id, string Name)> secrets = (spec.Container?.Secrets ?? [])
            .Select(static s => (s.SecretId, s.SecretName))
            .Concat(References(spec, ResourceType.Secret));
        IEnumerable<(string Id, string Name)> configs = (spec.Container?.Configs ?? [])
            .Select(static c => (c.ConfigId, c.ConfigName))
            .Concat(References(spec, ResourceType.Config));
        Dictionary<string, Secret> foundSecrets = Find<Secret>(state, secrets, ControlRules.SecretFound, violations);
        violations.Collect(() => RequireNoKeys(foundSecrets.Values));
        Dictionary<string, Config> foundConfigs = Find<Config>(state, configs, ControlRules.ConfigFound, violations);
        violations.Collect(() => SpecValidator.ValidateTemplates(service, foundSecrets, foundConfigs));
        CheckFollowed(service, ResourceType.Secret, foundSecrets.Values.Select(static s => s.Spec?.Annotations), violations);
        CheckFollowed(service, ResourceType.Config, foundConfigs.Values.Select(static c => c.Spec?.Annotations), violations);
    }

    private static Network? FindNetwork(IStoreReader state, NetworkAttachmentConfig attachment) =>
        state.Get<Network>(attachment.Target) ?? state.GetByName<Network>(attachment.Target);

    private static NetworkAttachmentConfig WithId(IStoreReader state, NetworkAttachmentConfig attachment) =>
        FindNetwork(state, attachment) is { } network && network.Id != attachment.Target ? attachment.WithTarget(network.Id) : attachment;

    private static Network? FindUsable(IStoreReader state, NetworkAttachmentConfig attachment, SpecViolations violations)
    {
        if (FindNetwork(state, attachment) is not { } network)
        {
            violations.Add(ControlRules.NetworkFound, attachment.Target);
            return null;
        }

        violations.Require(ControlRules.NetworkIngress, !network.IsIngress(), network.Spec?.Annotations?.Name);
        return network;
    }

    // Without this check, a mistyped name would be silently ignored and the service would never get updates.
    private static void CheckFollowed(ServiceSpec service, ResourceType type, IEnumerable<Annotations?> used, SpecViolations violations)
    {
        IReadOnlyList<string> followed = DataVersion.GetFollowed(service.Annotations, type);
        if (followed.Count == 0)
        {
            return;
        }

        HashSet<string> names = new(used.Select(static a => DataVersion.Of(a).Name), StringComparer.OrdinalIgnoreCase);
        foreach (string unused in followed.Where(name => !names.Contains(name)))
        {
            violations.Add(
                ControlRules.FollowedVersion,
                type.ToString().ToLowerInvariant(),
                unused,
                DataVersion.GetFollowLabel(type, unused)
            );
        }
    }

    private static Dictionary<string, T> Find<T>(
        IStoreReader state,
        IEnumerable<(string Id, string Name)> references,
        SpecRule found,
        SpecViolations violations
    )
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

        violations.Require(found, missing.Count == 0, string.Join(", ", missing));
        return objects;
    }

    private static IEnumerable<(string Id, string Name)> References(TaskSpec spec, ResourceType type) =>
        spec.ResourceReferences.Where(r => r.ResourceType == type).Select(static r => (r.ResourceId, r.ResourceId));
}
