// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Internal;
using EngineDescription = Swarm.Api.EngineDescription;
using GenericResource = Swarm.Api.GenericResource;
using NodeDescription = Swarm.Api.NodeDescription;
using Platform = Swarm.Api.Platform;
using PluginDescription = Swarm.Api.PluginDescription;
using Resources = Swarm.Api.Resources;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>Converts an engine's system information to a node description.</summary>
internal static class EngineDescriptions
{
    /// <summary>The cgroup driver of an engine that accepts resource limits and ignores them.</summary>
    public const string NoCgroups = "none";

    private const long NanoPerCpu = 1_000_000_000;

    /// <summary>Gets a new placeholder description, for use until the engine reports its system information.</summary>
    public static NodeDescription Unknown =>
        new() { Engine = new EngineDescription { Plugins = { RuntimePlugins.Describe(RuntimePlugins.Docker) } } };

    public static bool IsRootless(SystemInfoResponse info) => info.SecurityOptions?.Contains("name=rootless") == true;

    public static bool HasSELinux(SystemInfoResponse info) => info.SecurityOptions?.Contains("name=selinux") == true;

    public static bool StoresInContainerd(SystemInfoResponse info) =>
        info.DriverStatus?.Any(static s => s.Any(static v => v.StartsWith("io.containerd.", StringComparison.Ordinal))) == true;

    public static NodeDescription Of(SystemInfoResponse info, IEnumerable<VolumeResponse>? volumes, Version version)
    {
        var engine = new EngineDescription
        {
            EngineVersion = info.ServerVersion ?? "",
            Plugins = { RuntimePlugins.Describe(RuntimePlugins.Docker) },
        };
        foreach (string label in info.Labels ?? [])
        {
            string[] parts = label.Split('=', 2);
            engine.Labels[parts[0]] = parts.Length > 1 ? parts[1] : "";
        }

        engine.Labels[EngineFeature.VersionLabel] = version.ToString();
        if (info.ID is { Length: > 0 } id)
        {
            engine.Labels[EngineVolumes.EngineIdLabel] = id;
        }

        if (volumes is not null)
        {
            VolumeResponse[] named = [.. volumes.Where(static v => !VolumeIdentities.IsAnonymous(v.Name))];
            engine.Labels[EngineVolumes.Label] = EngineVolumes.Format(named.Select(static v => (v.Name, LocalVolumes.IsOnDisk(v.Options))));
            engine.Labels[EngineVolumes.IdentitiesLabel] = EngineVolumes.FormatIdentities(
                named.Select(v => (v.Name, VolumeIdentities.Of(v, version)))
            );
        }

        Add("Volume", info.Plugins?.Volume);

        // The engine lists the overlay driver, but can use it only in Docker's built-in swarm mode. A node with networking enabled
        // advertises that driver separately.
        Add(
            NetworkObjects.DriverPluginType,
            info.Plugins?.Network?.Where(static name =>
                name != NetworkObjects.Overlay && !name.StartsWith(ContainerNetwork.DriverPrefix, StringComparison.Ordinal)
            )
        );
        Add("Authorization", info.Plugins?.Authorization);
        Add("Log", info.Plugins?.Log);
        return new NodeDescription
        {
            Hostname = info.Name ?? "",
            Platform = new Platform { Os = info.OSType is { Length: > 0 } os ? os : "linux", Architecture = info.Architecture ?? "" },
            Resources = new Resources
            {
                NanoCpus = info.NCPU * NanoPerCpu,
                MemoryBytes = info.MemTotal,
                Generic = { (info.GenericResources ?? []).Select(Of).OfType<GenericResource>() },
            },
            Engine = engine,
        };

        void Add(string type, IEnumerable<string>? names) =>
            engine.Plugins.AddRange(
                (names ?? []).Order(StringComparer.Ordinal).Select(name => new PluginDescription { Type = type, Name = name })
            );
    }

    // The engine's node-generic-resources option defines either named or discrete (counted) resources.
    private static GenericResource? Of(global::Docker.DotNet.Models.GenericResource resource) =>
        resource switch
        {
            { NamedResourceSpec: { } named } => new GenericResource
            {
                NamedResourceSpec = new Api.NamedGenericResource { Kind = named.Kind ?? "", Value = named.Value ?? "" },
            },
            { DiscreteResourceSpec: { } counted } => new GenericResource
            {
                DiscreteResourceSpec = new Api.DiscreteGenericResource { Kind = counted.Kind ?? "", Value = counted.Value ?? 0 },
            },
            _ => null,
        };
}
