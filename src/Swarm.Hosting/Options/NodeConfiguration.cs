// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Reads <see cref="SwarmNodeOptions"/> from a configuration.</summary>
/// <remarks>The binder of .NET ignores unknown keys, and a text where it expects a list. Each node would then create its own cluster.</remarks>
internal static class NodeConfiguration
{
    private static readonly Dictionary<string, Action<SwarmNodeOptions, IConfigurationSection>> Setters = new(
        StringComparer.OrdinalIgnoreCase
    )
    {
        ["Hostname"] = static (options, key) => options.Hostname = ReadText(key),
        ["Peers"] = static (options, key) => options.Peers = ReadPeers(key),
        ["Secret"] = static (options, key) => options.Secret = ReadText(key),
        ["StartTimeout"] = static (options, key) => options.StartTimeout = ReadTime(key),
        ["StateDirectory"] = static (options, key) => options.StateDirectory = ReadText(key),
        ["Addresses:Advertise"] = static (options, key) => options.Addresses.Advertise = ReadText(key),
        ["Addresses:ControlSocket"] = static (options, key) => options.Addresses.ControlSocket = ReadText(key),
        ["Addresses:DataPath"] = static (options, key) => options.Addresses.DataPath = ReadText(key),
        ["Addresses:HttpPort"] = static (options, key) => options.Addresses.HttpPort = ReadNumber(key),
        ["Addresses:Listen"] = static (options, key) => options.Addresses.Listen = ReadText(key),
        ["Cluster:FoundingHosts"] = static (options, key) => options.Cluster.FoundingHosts = ReadList(key),
        ["Cluster:IsOptional"] = static (options, key) => options.Cluster.IsOptional = ReadSwitch(key),
        ["Cluster:JoinAddress"] = static (options, key) => options.Cluster.JoinAddress = ReadText(key),

        ["Cluster:JoinToken"] = static (options, key) => options.Cluster.JoinToken = ReadText(key),
        ["Cluster:Managers"] = static (options, key) => options.Cluster.Managers = ReadText(key).Length == 0 ? null : ReadNumber(key),
        ["Cluster:MinPeers"] = static (options, key) => options.Cluster.MinPeers = ReadNumber(key),
        ["Cluster:Name"] = static (options, key) => options.Cluster.Name = ReadText(key),
        ["Cluster:PreviousSecret"] = static (options, key) => options.Cluster.PreviousSecret = ReadText(key),
        ["Cluster:Timeout"] = static (options, key) => options.Cluster.Timeout = ReadTime(key),
        ["Leases:Duration"] = static (options, key) => options.Leases.Duration = ReadTime(key),
        ["Leases:LongJobDuration"] = static (options, key) => options.Leases.LongJobDuration = ReadTime(key),
        ["NewCluster:AddressPools"] = static (options, key) => options.NewCluster.AddressPools = ReadList(key),
        ["NewCluster:AutoLock"] = static (options, key) => options.NewCluster.AutoLock = ReadSwitch(key),
        ["NewCluster:DataPathPort"] = static (options, key) => options.NewCluster.DataPathPort = ReadNumber(key),
        ["NewCluster:ExternalAuthorities"] = static (options, key) =>
            options.NewCluster.ExternalAuthorities = [
                .. ReadEntries(key).Select(static text => ExternalCaText.Parse(text, File.ReadAllText)),
            ],

        ["NewCluster:SubnetSize"] = static (options, key) => options.NewCluster.SubnetSize = ReadNumber(key),
        ["Placement:Availability"] = static (options, key) => options.Placement.Availability = ReadWord<NodeSpec.Types.Availability>(key),
        ["Placement:EngineLabels"] = ReadLabels,
        ["Placement:GenericResources"] = static (options, key) => options.Placement.GenericResources = ReadList(key),
        ["Placement:Rebalance"] = static (options, key) => options.Placement.Rebalance = ReadWord<RebalanceMode>(key),
        ["Recovery:ForceNewCluster"] = static (options, key) => options.Recovery.ForceNewCluster = ReadSwitch(key),
        ["Recovery:MinFencingToken"] = static (options, key) => options.Recovery.MinFencingToken = ReadLargeNumber(key),
        ["Recovery:WaitsForRestore"] = static (options, key) => options.Recovery.WaitsForRestore = ReadSwitch(key),
        ["Storage:IsEphemeral"] = static (options, key) => options.Storage.IsEphemeral = ReadText(key).Length == 0 ? null : ReadSwitch(key),
        ["Storage:LockTimeout"] = static (options, key) => options.Storage.LockTimeout = ReadTime(key),
        ["Storage:UnlockKey"] = static (options, key) => options.Storage.UnlockKey = ReadText(key),
        ["Tasks:AllowExec"] = static (options, key) => options.Tasks.AllowExec = ReadSwitch(key),
        ["Tasks:StopOnShutdown"] = static (options, key) => options.Tasks.StopOnShutdown = ReadSwitch(key),
    };

    /// <summary>Gets the path of each option.</summary>
    public static IEnumerable<string> Keys => Setters.Keys;

    /// <exception cref="SwarmException">InvalidArgument: a key is unknown, or its value has the wrong form.</exception>
    public static void Read(IConfiguration configuration, SwarmNodeOptions options) => Read(configuration, "", options);

    private static void Read(IConfiguration section, string prefix, SwarmNodeOptions options)
    {
        if (section is IConfigurationSection { Value.Length: > 0 } text)
        {
            throw Invalid(text, $"must be a section. Its keys are {ListNames(prefix)}");
        }

        foreach (IConfigurationSection key in section.GetChildren())
        {
            string path = prefix + key.Key;
            if (Setters.TryGetValue(path, out Action<SwarmNodeOptions, IConfigurationSection>? set))
            {
                set(options, key);
            }
            else if (FindKeys($"{path}:").Any())
            {
                Read(key, $"{path}:", options);
            }
            else
            {
                string? elsewhere = Keys.FirstOrDefault(known => known.Split(':')[^1].Equals(key.Key, StringComparison.OrdinalIgnoreCase));
                throw Invalid(key, $"is unknown. Use {elsewhere ?? ListNames(prefix)}");
            }
        }
    }

    private static IEnumerable<string> FindKeys(string prefix) =>
        Keys.Where(key => key.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    private static string ListNames(string prefix) =>
        string.Join(", ", FindKeys(prefix).Select(key => key[prefix.Length..].Split(':')[0]).Distinct());

    private static string ReadText(IConfigurationSection key) =>
        key.GetChildren().Any() ? throw Invalid(key, "must have one value, and no keys below it") : key.Value ?? "";

    private static string[] ReadList(IConfigurationSection key) =>
        [
            .. ReadEntries(key)
                .SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)),
        ];

    // A variable that a deployment has not filled would give each host its own cluster.
    private static string[] ReadPeers(IConfigurationSection key) =>
        ReadList(key) is { Length: > 0 } peers
            ? peers
            : throw Invalid(key, "is empty. List the hosts with commas between them, or remove the key for a cluster with one node");

    // A variable with a text replaces the list of a file.
    private static IEnumerable<string> ReadEntries(IConfigurationSection key) =>
        key.Value is { Length: > 0 } text ? [text] : key.GetChildren().Select(ReadText);

    private static void ReadLabels(SwarmNodeOptions options, IConfigurationSection labels)
    {
        if (labels.Value is { Length: > 0 })
        {
            throw Invalid(labels, "must be a section with one key for each label");
        }

        foreach (IConfigurationSection label in labels.GetChildren())
        {
            options.Placement.EngineLabels[label.Key] = ReadText(label);
        }
    }

    private static bool ReadSwitch(IConfigurationSection key) =>
        bool.TryParse(ReadText(key), out bool value) ? value : throw Invalid(key, "must be true or false");

    private static int ReadNumber(IConfigurationSection key) =>
        int.TryParse(ReadText(key), CultureInfo.InvariantCulture, out int value) ? value : throw Invalid(key, "must be a whole number");

    private static long ReadLargeNumber(IConfigurationSection key) =>
        long.TryParse(ReadText(key), CultureInfo.InvariantCulture, out long value) ? value : throw Invalid(key, "must be a whole number");

    // .NET would read a number without a colon as days.
    private static TimeSpan ReadTime(IConfigurationSection key)
    {
        string text = ReadText(key);
        return
            GoDuration.TryParse(text, out TimeSpan value)
            || (text.Contains(':', StringComparison.Ordinal) && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out value))
            ? value
            : throw Invalid(key, "must be a time such as 90s or 00:01:30");
    }

    private static T ReadWord<T>(IConfigurationSection key)
        where T : struct, Enum =>
        Enum.TryParse(ReadText(key), ignoreCase: true, out T value) && Enum.IsDefined(value)
            ? value
            : throw Invalid(key, $"must be one of {string.Join(", ", Enum.GetNames<T>())}");

    // The value can be a secret.
    private static SwarmException Invalid(IConfigurationSection key, string problem) =>
        new(SwarmErrorCode.InvalidArgument, $"the configuration key '{key.Path}' {problem}.");
}
