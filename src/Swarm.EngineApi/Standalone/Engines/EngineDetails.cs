// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.Api;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Engines;

/// <summary>An immutable snapshot of the information that an engine reports about itself.</summary>
internal sealed record EngineDetails
{
    private const long NanoPerCpu = 1_000_000_000;
    private const string EngineLabels = "engine.labels.";

    /// <summary>Gets the engine ID, which is unique unless the engine's files were copied from another machine.</summary>
    public required string Id { get; init; }

    /// <summary>Gets the host name, which is used to prefix container names.</summary>
    public required string Name { get; init; }

    public required string Version { get; init; }

    /// <summary>Gets the engine's IP address, or an empty string if it is reached through a Unix socket.</summary>
    public required string IpAddress { get; init; }

    /// <summary>Gets the name of the storage driver.</summary>
    public required string StorageDriver { get; init; }

    /// <summary>Gets the kernel version.</summary>
    public required string Kernel { get; init; }

    /// <summary>Gets the name of the operating system, for example <c>Debian GNU/Linux 13 (trixie)</c>.</summary>
    public required string OperatingSystem { get; init; }

    /// <summary>Gets the description for the scheduler: platform, resources, labels and plugins.</summary>
    public required NodeDescription Description { get; init; }

    /// <summary>Parses an engine's <c>GET /info</c> response.</summary>
    /// <param name="info">The response.</param>
    /// <param name="ipAddress">The engine's IP address, or an empty string.</param>
    public static EngineDetails Read(JsonNode info, string ipAddress)
    {
        var engine = new EngineDescription { EngineVersion = info.GetText("ServerVersion") };
        foreach (string label in info.GetItems("Labels").Select(static item => item.AsText()))
        {
            int end = label.IndexOf('=', StringComparison.Ordinal);
            engine.Labels[end < 0 ? label : label[..end]] = end < 0 ? "" : label[(end + 1)..];
        }

        foreach (string type in (string[])["Volume", "Network", "Log"])
        {
            engine.Plugins.AddRange(
                info.Get("Plugins").GetItems(type).Select(name => new PluginDescription { Type = type, Name = name.AsText() })
            );
        }

        return new EngineDetails
        {
            Id = info.GetText("ID"),
            Name = info.GetText("Name"),
            Version = engine.EngineVersion,
            IpAddress = ipAddress,
            StorageDriver = info.GetText("Driver"),
            Kernel = info.GetText("KernelVersion"),
            OperatingSystem = info.GetText("OperatingSystem"),
            Description = new NodeDescription
            {
                Hostname = info.GetText("Name"),
                Platform = new Platform { Os = info.GetText("OSType"), Architecture = info.GetText("Architecture") },
                Resources = new Resources { NanoCpus = info.GetNumber("NCPU") * NanoPerCpu, MemoryBytes = info.GetNumber("MemTotal") },
                Engine = engine,
            },
        };
    }

    /// <summary>Gets the values for a constraint key. Supports Classic Swarm keys, service constraint keys and engine labels.</summary>
    /// <param name="key">The key, for example <c>storagedriver</c>, <c>node.hostname</c> or <c>region</c>.</param>
    /// <returns>The values, or an empty list if the engine doesn't have the label.</returns>
    public IReadOnlyList<string> GetValues(string key) =>
        key switch
        {
            "node" => [Name, Id],
            "node.id" => [Id],
            "node.hostname" => [Name],
            "node.ip" => [IpAddress],
            "storagedriver" => [StorageDriver],
            "kernelversion" => [Kernel],
            "operatingsystem" => [OperatingSystem],
            "ostype" or "node.platform.os" => [Description.Platform.Os],
            "node.platform.arch" => [Description.Platform.Architecture],
            _ => Description.Engine.Labels.TryGetValue(
                key.StartsWith(EngineLabels, StringComparison.Ordinal) ? key[EngineLabels.Length..] : key,
                out string? label
            )
                ? [label]
                : [],
        };
}
