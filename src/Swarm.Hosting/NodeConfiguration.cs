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
        [nameof(SwarmNodeOptions.AddressPools)] = static (options, key) => options.AddressPools = ReadList(key),
        [nameof(SwarmNodeOptions.Advertise)] = static (options, key) => options.Advertise = ReadText(key),
        [nameof(SwarmNodeOptions.AllowExec)] = static (options, key) => options.AllowExec = ReadSwitch(key),
        [nameof(SwarmNodeOptions.AutoLock)] = static (options, key) => options.AutoLock = ReadSwitch(key),
        [nameof(SwarmNodeOptions.Availability)] = static (options, key) =>
            options.Availability = ReadWord<NodeSpec.Types.Availability>(key),
        [nameof(SwarmNodeOptions.ClusterTimeout)] = static (options, key) => options.ClusterTimeout = ReadTime(key),
        [nameof(SwarmNodeOptions.DataPathAddress)] = static (options, key) => options.DataPathAddress = ReadText(key),
        [nameof(SwarmNodeOptions.DataPathPort)] = static (options, key) => options.DataPathPort = ReadNumber(key),
        [nameof(SwarmNodeOptions.ExternalAuthorities)] = static (options, key) =>
            options.ExternalAuthorities = [.. ReadEntries(key).Select(static text => ExternalCaText.Parse(text, File.ReadAllText))],

        [nameof(SwarmNodeOptions.ForceNewCluster)] = static (options, key) => options.ForceNewCluster = ReadSwitch(key),
        [nameof(SwarmNodeOptions.GenericResources)] = static (options, key) => options.GenericResources = ReadList(key),
        [nameof(SwarmNodeOptions.Hostname)] = static (options, key) => options.Hostname = ReadText(key),
        [nameof(SwarmNodeOptions.HttpPort)] = static (options, key) => options.HttpPort = ReadNumber(key),
        [nameof(SwarmNodeOptions.IsClusterOptional)] = static (options, key) => options.IsClusterOptional = ReadSwitch(key),
        [nameof(SwarmNodeOptions.IsEphemeral)] = static (options, key) =>
            options.IsEphemeral = ReadText(key).Length == 0 ? null : ReadSwitch(key),
        [nameof(SwarmNodeOptions.JoinAddress)] = static (options, key) => options.JoinAddress = ReadText(key),

        [nameof(SwarmNodeOptions.JoinToken)] = static (options, key) => options.JoinToken = ReadText(key),
        [nameof(SwarmNodeOptions.LeaseDuration)] = static (options, key) => options.LeaseDuration = ReadTime(key),
        [nameof(SwarmNodeOptions.LongJobLeaseDuration)] = static (options, key) => options.LongJobLeaseDuration = ReadTime(key),
        [nameof(SwarmNodeOptions.Listen)] = static (options, key) => options.Listen = ReadText(key),
        [nameof(SwarmNodeOptions.ListenControlApi)] = static (options, key) => options.ListenControlApi = ReadText(key),
        [nameof(SwarmNodeOptions.Managers)] = static (options, key) =>
            options.Managers = ReadText(key).Length == 0 ? null : ReadNumber(key),
        [nameof(SwarmNodeOptions.MinFencingToken)] = static (options, key) => options.MinFencingToken = ReadLargeNumber(key),
        [nameof(SwarmNodeOptions.FoundingHosts)] = static (options, key) => options.FoundingHosts = ReadList(key),
        [nameof(SwarmNodeOptions.MinPeers)] = static (options, key) => options.MinPeers = ReadNumber(key),
        [nameof(SwarmNodeOptions.Peers)] = static (options, key) => options.Peers = ReadPeers(key),
        [nameof(SwarmNodeOptions.ClusterName)] = static (options, key) => options.ClusterName = ReadText(key),
        [nameof(SwarmNodeOptions.PreviousSecret)] = static (options, key) => options.PreviousSecret = ReadText(key),
        [nameof(SwarmNodeOptions.Rebalance)] = static (options, key) => options.Rebalance = ReadWord<RebalanceMode>(key),
        [nameof(SwarmNodeOptions.Secret)] = static (options, key) => options.Secret = ReadText(key),
        [nameof(SwarmNodeOptions.StartTimeout)] = static (options, key) => options.StartTimeout = ReadTime(key),
        [nameof(SwarmNodeOptions.StateDirectoryTimeout)] = static (options, key) => options.StateDirectoryTimeout = ReadTime(key),
        [nameof(SwarmNodeOptions.StateDirectory)] = static (options, key) => options.StateDirectory = ReadText(key),
        [nameof(SwarmNodeOptions.StopTasksOnShutdown)] = static (options, key) => options.StopTasksOnShutdown = ReadSwitch(key),
        [nameof(SwarmNodeOptions.SubnetSize)] = static (options, key) => options.SubnetSize = ReadNumber(key),
        [nameof(SwarmNodeOptions.UnlockKey)] = static (options, key) => options.UnlockKey = ReadText(key),
        [nameof(SwarmNodeOptions.WaitsForRestore)] = static (options, key) => options.WaitsForRestore = ReadSwitch(key),
        [nameof(SwarmNodeOptions.EngineLabels)] = ReadLabels,
    };

    /// <exception cref="SwarmException">InvalidArgument: a key is unknown, or its value has the wrong form.</exception>
    public static void Read(IConfiguration configuration, SwarmNodeOptions options)
    {
        if (configuration is IConfigurationSection { Value.Length: > 0 } text)
        {
            throw Invalid(text, "must be a section with keys such as Peers and Secret");
        }

        foreach (IConfigurationSection key in configuration.GetChildren())
        {
            if (!Setters.TryGetValue(key.Key, out Action<SwarmNodeOptions, IConfigurationSection>? set))
            {
                throw Invalid(key, $"is unknown. Use {string.Join(", ", Setters.Keys.Order(StringComparer.Ordinal))}");
            }

            set(options, key);
        }
    }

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
            options.EngineLabels[label.Key] = ReadText(label);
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
