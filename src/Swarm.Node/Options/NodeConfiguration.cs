// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Unix;
using static Swarm.Hosting.ConfigurationReader;

namespace Swarm.Hosting;

/// <summary>Binds <see cref="SwarmNodeOptions"/> from configuration.</summary>
internal static class NodeConfiguration
{
    private static readonly Dictionary<string, Action<SwarmNodeOptions, IConfigurationSection>> Setters = new()
    {
        ["Hostname"] = static (options, key) => options.Hostname = ReadString(key),
        ["Peers"] = static (options, key) => options.Peers = ReadPeers(key),
        ["Secret"] = static (options, key) => options.Secret = ReadString(key),
        ["StartTimeout"] = static (options, key) => options.StartTimeout = ReadDuration(key),
        ["StateDirectory"] = static (options, key) => options.StateDirectory = ReadString(key),
        ["Addresses:Advertise"] = static (options, key) => options.Addresses.Advertise = ReadString(key),
        ["Addresses:ControlSocket"] = static (options, key) => options.Addresses.ControlSocket = ReadString(key),
        ["Addresses:DataPath"] = static (options, key) => options.Addresses.DataPath = ReadString(key),
        ["Addresses:HttpPort"] = static (options, key) => options.Addresses.HttpPort = ReadInt32(key),
        ["Addresses:Listen"] = static (options, key) => options.Addresses.Listen = ReadString(key),
        ["Cluster:CanCreate"] = static (options, key) => options.Cluster.CanCreate = ReadBoolean(key),
        ["Cluster:CanVote"] = static (options, key) => options.Cluster.CanVote = ReadBoolean(key),
        ["Cluster:BootstrapHosts"] = static (options, key) => options.Cluster.BootstrapHosts = ReadList(key),
        ["Cluster:IsOptional"] = static (options, key) => options.Cluster.IsOptional = ReadBoolean(key),
        ["Cluster:JoinAddress"] = static (options, key) => options.Cluster.JoinAddress = ReadString(key),

        ["Cluster:JoinToken"] = static (options, key) => options.Cluster.JoinToken = ReadString(key),
        ["Cluster:Managers"] = static (options, key) => options.Cluster.Managers = ReadString(key).Length == 0 ? null : ReadInt32(key),
        ["Cluster:MinPeers"] = static (options, key) => options.Cluster.MinPeers = ReadInt32(key),
        ["Cluster:Name"] = static (options, key) => options.Cluster.Name = ReadString(key),
        ["Cluster:PreviousSecret"] = static (options, key) => options.Cluster.PreviousSecret = ReadString(key),
        ["Cluster:Timeout"] = static (options, key) => options.Cluster.Timeout = ReadDuration(key),
        ["NewCluster:AddressPools"] = static (options, key) => options.NewCluster.AddressPools = ReadList(key),
        ["NewCluster:AutoLock"] = static (options, key) => options.NewCluster.AutoLock = ReadBoolean(key),
        ["NewCluster:DataPathPort"] = static (options, key) => options.NewCluster.DataPathPort = ReadInt32(key),
        ["NewCluster:ExternalCas"] = static (options, key) =>
            options.NewCluster.ExternalCas = [
                .. ReadEntries(key).Select(static text => SpecParser.ParseExternalCa(text, UserFiles.ReadRequiredText)),
            ],

        ["NewCluster:SubnetSize"] = static (options, key) => options.NewCluster.SubnetSize = ReadInt32(key),
        ["Placement:Availability"] = static (options, key) => options.Placement.Availability = ReadEnum<NodeSpec.Types.Availability>(key),
        ["Placement:EngineLabels"] = ReadLabels,
        ["Placement:GenericResources"] = static (options, key) => options.Placement.GenericResources = ReadList(key),
        ["Placement:Rebalance"] = static (options, key) => options.Placement.Rebalance = ReadEnum<RebalanceMode>(key),
        ["Placement:ReservedFor"] = static (options, key) => options.Placement.ReservedFor = ReadString(key),
        ["Recovery:ForceNewCluster"] = static (options, key) => options.Recovery.ForceNewCluster = ReadBoolean(key),
        ["Recovery:ForceNewClusterFrom"] = static (options, key) => options.Recovery.ForceNewClusterFrom = ReadString(key),
        ["Recovery:WaitForRestore"] = static (options, key) => options.Recovery.WaitForRestore = ReadBoolean(key),
        ["Storage:IsEphemeral"] = static (options, key) =>
            options.Storage.IsEphemeral = ReadString(key).Length == 0 ? null : ReadBoolean(key),
        ["Storage:LockTimeout"] = static (options, key) => options.Storage.LockTimeout = ReadDuration(key),
        ["Storage:PreviousOwner"] = static (options, key) => options.Storage.PreviousOwner = ReadString(key),
        ["Storage:UnlockKey"] = static (options, key) => options.Storage.UnlockKey = ReadString(key),
        ["Tasks:AllowExec"] = static (options, key) => options.Tasks.AllowExec = ReadBoolean(key),
        ["Tasks:KeepIrreplaceable"] = static (options, key) => options.Tasks.KeepIrreplaceable = ReadBoolean(key),
        ["Tasks:StopOnShutdown"] = static (options, key) => options.Tasks.StopOnShutdown = ReadBoolean(key),
    };

    /// <summary>Gets the configuration path of every option.</summary>
    public static IEnumerable<string> Keys => Setters.Keys;

    /// <exception cref="SwarmException">InvalidArgument: a key is unknown, or its value is malformed.</exception>
    public static void Bind(IConfiguration configuration, SwarmNodeOptions options, params string[] featureSections)
    {
        var setters = new Dictionary<string, Action<SwarmNodeOptions, IConfigurationSection>>(Setters, StringComparer.OrdinalIgnoreCase);

        // In-process tasks read their settings from Swarm:Work.
        foreach (string section in featureSections.Append("Work"))
        {
            setters[section] = static (_, _) => { };
        }

        ConfigurationReader.Bind(configuration, options, setters);
    }

    /// <summary>Checks whether a name is a top-level key that the node does not use.</summary>
    public static bool IsUnusedSection(string name) =>
        !string.IsNullOrEmpty(name)
        && !name.Contains(':', StringComparison.Ordinal)
        && !Keys.Any(key => key.Split(':')[0].Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Rejects a mistyped environment variable such as <c>Swarm_Peers</c>, which would make each host silently create its own cluster.
    /// </summary>
    /// <exception cref="SwarmException">InvalidArgument: the variable name has one underscore instead of two.</exception>
    public static void CheckUnderscores(IConfiguration root, IConfigurationSection section)
    {
        if (root.GetSection($"{section.Path}_Peers") is { Value.Length: > 0 } wrong && !section.GetSection("Peers").Exists())
        {
            throw Invalid(
                wrong,
                $"is not recognized. Use {section.Path}__Peers, with two underscores, and correct any other variables in the same way"
            );
        }
    }

    // Reject an empty list, because a deployment variable left blank would give each host its own cluster.
    private static string[] ReadPeers(IConfigurationSection key) =>
        ReadList(key) is { Length: > 0 } peers
            ? peers
            : throw Invalid(key, "is empty. Provide a comma-separated list of hosts, or remove the key for a single-node cluster");

    private static void ReadLabels(SwarmNodeOptions options, IConfigurationSection labels)
    {
        if (labels.Value is { Length: > 0 })
        {
            throw Invalid(labels, "must be a section with one key for each label");
        }

        foreach (IConfigurationSection label in labels.GetChildren())
        {
            options.Placement.EngineLabels[label.Key] = ReadString(label);
        }
    }
}
