// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Converts a normalized Compose file to a stack's specs.</summary>
internal static class StackConverter
{
    /// <summary>Converts a file.</summary>
    /// <param name="name">The stack name.</param>
    /// <param name="file">The normalized Compose file.</param>
    /// <param name="scope">Reads secret and config data, and collects warnings.</param>
    /// <exception cref="SwarmException">The stack name or the file is invalid.</exception>
    public static Stack Convert(string name, ComposeMap file, ComposeScope scope)
    {
        ComposeRules.StackName.Require(ObjectNaming.IsServiceName(name), name);
        var names = new StackNames(name, file);
        IReadOnlyList<ComposeEntry> services = file.Map("services")?.Entries ?? [];
        ServiceSpec[] specs = [.. services.Select(s => ServiceConverter.Convert(s, names, scope))];
        DependencyConverter.Apply(services, specs, names, scope);
        for (int i = 0; i < specs.Length; i++)
        {
            ServiceCheck.Validate(services[i], specs[i]);
        }

        StackReference[] external = [.. services.SelectMany(s => GetExternal((ComposeMap)s.Value, names)).Distinct()];
        return new Stack(name)
        {
            Services = specs,
            Networks = [.. GetNetworks(services, names).Select(n => NetworkConverter.Convert(n.Key, (ComposeMap)n.Value, names, scope))],
            Secrets =
            [
                .. GetNonExternal(file, "secrets").Select(s => SecretAndConfigConverter.ToSecret(s.Key, (ComposeMap)s.Value, names, scope)),
            ],
            Configs =
            [
                .. GetNonExternal(file, "configs").Select(c => SecretAndConfigConverter.ToConfig(c.Key, (ComposeMap)c.Value, names, scope)),
            ],
            External = external,
            DefinedNetworks = [.. GetNonExternal(file, "networks").Select(n => names.GetName(n.Key, (ComposeMap)n.Value))],
            Warnings = [.. scope.Warnings],
        };
    }

    /// <summary>Runs a check, adding the source location to any error.</summary>
    /// <param name="at">The location of the value being checked.</param>
    /// <exception cref="SwarmException">The check failed.</exception>
    public static void Check(ComposePosition at, Action check)
    {
        try
        {
            check();
        }
        catch (SwarmException e)
        {
            throw ComposeRules.Value.Rejection(at, e.Explain());
        }
    }

    // As in Docker, networks that no service uses are not created.
    private static IEnumerable<ComposeEntry> GetNetworks(IEnumerable<ComposeEntry> services, StackNames names) =>
        services
            .SelectMany(static s => NetworkConverter.GetNetworks((ComposeMap)s.Value))
            .DistinctBy(static n => n.Key)
            .Select(n => n with { Value = NetworkConverter.Find(n, names) })
            .Where(static n => !StackNames.IsExternal((ComposeMap)n.Value));

    private static IEnumerable<ComposeEntry> GetNonExternal(ComposeMap file, string section) =>
        (file.Map(section)?.Entries ?? []).Where(static e => !StackNames.IsExternal((ComposeMap)e.Value));

    private static IEnumerable<StackReference> GetExternal(ComposeMap service, StackNames names)
    {
        foreach (ComposeEntry network in NetworkConverter.GetNetworks(service))
        {
            ComposeMap definition = NetworkConverter.Find(network, names);
            if (StackNames.IsExternal(definition))
            {
                yield return new StackReference(ObjectKind.Network, names.GetName(network.Key, definition));
            }
        }

        foreach ((string kind, ObjectKind type) in new[] { ("secret", ObjectKind.Secret), ("config", ObjectKind.Config) })
        {
            foreach (ComposeMap reference in service.List(kind + "s").Cast<ComposeMap>())
            {
                string key = reference.Text("source");
                ComposeMap definition = names.Find(reference.At, kind, key);
                if (StackNames.IsExternal(definition))
                {
                    yield return new StackReference(type, names.GetName(key, definition));
                }
            }
        }

        if (service.Map("credential_spec")?.Find("config") is ComposeScalar config)
        {
            ComposeMap definition = names.Find(config.At, "config", config.Text);
            if (StackNames.IsExternal(definition))
            {
                yield return new StackReference(ObjectKind.Config, names.GetName(config.Text, definition));
            }
        }
    }
}
