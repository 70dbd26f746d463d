// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>The destinations that a container may connect to. Immutable.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class EgressPolicy
{
    /// <summary>The container label: <c>none</c>, or a comma-separated list of <c>internet</c> and <see cref="EgressRange"/> entries.</summary>
    public const string Label = "swarm.ext.v1.egress";

    /// <summary>The label value, and the network name, that leaves a container with only a loopback interface.</summary>
    public const string NoneText = "none";

    internal const string InternetText = "internet";
    private const int MaxEntries = 256;

    private EgressPolicy(bool allowsInternet, IReadOnlyList<EgressRange> ranges)
    {
        AllowsInternet = allowsInternet;
        Ranges = ranges;
    }

    /// <summary>Gets whether public addresses outside the cluster are allowed.</summary>
    public bool AllowsInternet { get; }

    /// <summary>Gets the explicitly allowed ranges.</summary>
    public IReadOnlyList<EgressRange> Ranges { get; }

    /// <summary>Gets the node capability that a container's policy requires, or null if it has no policy. Never throws.</summary>
    public static string? GetRequiredCapability(ContainerSpec? container) =>
        GetText(container) switch
        {
            null => null,
            NoneText => NodeCapabilities.NoNetwork,
            _ => NodeCapabilities.Egress,
        };

    /// <summary>Gets a container's policy label, or null if it is unrestricted.</summary>
    public static string? GetText(ContainerSpec? container) =>
        container is not null && container.Labels.TryGetValue(Label, out string? text) ? text : null;

    /// <summary>Parses a label value.</summary>
    /// <exception cref="SwarmException">The value is invalid.</exception>
    public static EgressPolicy Parse(string text)
    {
        string[] entries = text == NoneText ? [] : text.Split(',', StringSplitOptions.TrimEntries);
        if (entries.Length > MaxEntries)
        {
            throw Invalid($"an egress policy can list at most {MaxEntries} destinations, but this one has {entries.Length}");
        }

        return new EgressPolicy(
            entries.Contains(InternetText),
            [.. entries.Where(static e => e != InternetText).Select(EgressRange.Parse)]
        );
    }

    /// <summary>Converts the network <c>none</c>, which is not a cluster object, to the label. Leaves conflicts for validation.</summary>
    public static void ConvertNoneNetwork(TaskSpec? task)
    {
        if (
            task?.Container is { } container
            && task.Networks.Count == 1
            && task.Networks[0].Target == NoneText
            && GetText(container) is null or NoneText
        )
        {
            container.Labels[Label] = NoneText;
            task.Networks.Clear();
        }
    }

    /// <summary>Rejects an invalid policy, and settings that would defeat it.</summary>
    /// <param name="task">The task spec.</param>
    /// <param name="isConnected">Whether there are published ports, or networks outside the task spec.</param>
    /// <exception cref="SwarmException">The settings are invalid.</exception>
    public static void Validate(TaskSpec task, bool isConnected)
    {
        string? text = GetText(task.Container);
        bool joinsNone = task.Networks.Any(static n => n.Target == NoneText);
        if (text is null && !joinsNone)
        {
            return;
        }

        if (task.Container is null)
        {
            throw Invalid("only containers can use the network none: run the program in a container to isolate it");
        }

        bool isNone = text is null or NoneText;
        string what = isNone ? "the network none" : "an egress policy";
        if (isConnected || task.Networks.Count > (isNone && joinsNone ? 1 : 0))
        {
            throw Invalid($"a container with {what} (label {Label}) cannot join networks or publish ports: remove one of these settings");
        }

        _ = Parse(text ?? NoneText);
        if (!isNone && ContainerSettings.IsPrivileged(task.Container))
        {
            throw Invalid("a privileged container could bypass its egress policy: remove one of these settings");
        }

        if (!isNone && task.Container.CapabilityAdd.FirstOrDefault(CanEscape) is { } capability)
        {
            throw Invalid($"a container with the capability {capability} could bypass its egress policy: remove one of these settings");
        }
    }

    internal static bool CanEscape(string capability) =>
        capability.ToUpperInvariant().Replace("CAP_", "", StringComparison.Ordinal) is "ALL" or "SYS_ADMIN" or "SYS_MODULE";

    private static SwarmException Invalid(string message) => new(SwarmErrorCode.InvalidArgument, message);
}
