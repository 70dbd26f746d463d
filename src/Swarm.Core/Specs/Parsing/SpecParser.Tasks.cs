// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;

namespace Swarm.Core;

public static partial class SpecParser
{
    private static readonly string[] _labels = ["node.labels.", "engine.labels."];

    // Accepted for Docker compatibility. They have no effect, because tasks are already spread across nodes.
    private static readonly string[] _names = ["node.id", "node.hostname"];

    /// <summary>
    /// Parses Docker's <c>--mount</c> syntax, such as <c>type=volume,source=data,target=/data</c>. A source that starts with a dot is
    /// resolved against the current directory.
    /// </summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static Mount ParseMount(string text) => MountText.Parse(text);

    /// <summary>Converts <c>NAME:ADDRESS</c> to the hosts file line that a container spec expects, <c>ADDRESS NAME</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static string ParseHost(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        TextRules.Host.Require(colon > 0 && IPAddress.TryParse(text.AsSpan(colon + 1), out _));
        return ToHostLine(text);
    }

    /// <summary>Parses a placement preference such as <c>spread=node.labels.zone</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is malformed.</exception>
    public static PlacementPreference ParsePreference(string text)
    {
        (string strategy, string label) = ParsePair(text);
        bool ok =
            strategy == "spread"
            && (
                _names.Contains(label)
                || Array.Exists(_labels, p => label.Length > p.Length && label.StartsWith(p, StringComparison.OrdinalIgnoreCase))
            );
        TextRules.Spread.Require(ok);
        return ToPreference(label);
    }

    /// <summary>
    /// Lists a container's non-default Linux security options in <c>--security-opt</c> syntax. A custom seccomp profile is shown by its
    /// size.
    /// </summary>
    public static IEnumerable<string> FormatSecurityOptions(ContainerSpec spec) => SecurityText.Format(spec);

    /// <summary>Converts NAME:ADDRESS to a hosts file entry without validating the address.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static string ToHostLine(string text)
    {
        string[] parts = text.Split(':', 2);
        return $"{parts[1]} {parts[0]}";
    }

    /// <summary>Creates a discrete generic resource without validating the arguments.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static GenericResource ToResource(string kind, long count) =>
        new()
        {
            DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = count },
        };

    /// <summary>Creates a spread preference for a label without validating it.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static PlacementPreference ToPreference(string label) => new() { Spread = new SpreadOver { SpreadDescriptor = label } };

    /// <summary>Sets how a bind mount treats submounts.</summary>
    /// <returns>False if the keyword is unknown, in which case it is treated as <c>enabled</c>.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool SetRecursion(Mount.Types.BindOptions options, string word)
    {
        options.Nonrecursive = word == "disabled";
        options.Readonlynonrecursive = word == "writable";
        options.Readonlyforcerecursive = word == "readonly";
        return word is "enabled" or "disabled" or "writable" or "readonly";
    }
}
