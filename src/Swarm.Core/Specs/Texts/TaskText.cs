// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Net;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Parses settings of tasks: kernel limits, additional hosts, generic resources and placement preferences. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class TaskText
{
    private static readonly string[] _labels = ["node.labels.", "engine.labels."];

    // Docker accepts these, too. They have no effect, because tasks are always distributed over the nodes.
    private static readonly string[] _names = ["node.id", "node.hostname"];

    /// <summary>Parses a kernel limit for a resource: NAME=SOFT[:HARD].</summary>
    /// <param name="text">The text, for example <c>nofile=1024:2048</c>. -1 means no limit.</param>
    /// <returns>The limit. Without a hard limit, both limits are the same.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Ulimit"/>: the text has another format.</exception>
    public static ContainerSpec.Types.Ulimit ParseUlimit(string text)
    {
        (string name, string values) = SpecText.ParsePair(text);
        string[] parts = values.Split(':');
        bool softOk = long.TryParse(parts[0], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long soft);
        bool hardOk = long.TryParse(parts[^1], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long hard);
        TextRules.Ulimit.Require(softOk && hardOk && parts.Length <= 2 && name.Length > 0);
        return new ContainerSpec.Types.Ulimit
        {
            Name = name,
            Soft = soft,
            Hard = hard,
        };
    }

    /// <summary>Parses an additional host: NAME:ADDRESS.</summary>
    /// <param name="text">The text, for example <c>database:10.0.0.5</c>. An IPv6 address contains colons.</param>
    /// <returns>A line of a hosts file, which starts with the address.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Host"/>: the text has another format.</exception>
    public static string ParseHost(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        TextRules.Host.Require(colon > 0 && IPAddress.TryParse(text.AsSpan(colon + 1), out _));
        return ToHostLine(text);
    }

    /// <summary>Parses a generic resource: KIND=COUNT.</summary>
    /// <param name="text">The text, for example <c>gpu=2</c>.</param>
    /// <returns>The resource.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.GenericResource"/>: the text has another format.</exception>
    public static GenericResource ParseGenericResource(string text)
    {
        (string kind, string value) = SpecText.ParsePair(text);
        bool ok = long.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out long count);
        TextRules.GenericResource.Require(ok && kind.Length > 0);
        return ToResource(kind, count);
    }

    /// <summary>Parses a placement preference: spread=LABEL.</summary>
    /// <param name="text">The text, for example <c>spread=node.labels.zone</c>.</param>
    /// <returns>The preference.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Spread"/>: the text has another format.</exception>
    public static PlacementPreference ParsePreference(string text)
    {
        (string strategy, string label) = SpecText.ParsePair(text);
        bool ok =
            strategy == "spread"
            && (
                _names.Contains(label)
                || Array.Exists(_labels, p => label.Length > p.Length && label.StartsWith(p, StringComparison.OrdinalIgnoreCase))
            );
        TextRules.Spread.Require(ok);
        return ToPreference(label);
    }

    /// <summary>Converts NAME:ADDRESS to a line of a hosts file. Does not check the address.</summary>
    public static string ToHostLine(string text)
    {
        string[] parts = text.Split(':', 2);
        return $"{parts[1]} {parts[0]}";
    }

    /// <summary>Creates a generic resource that has a number. Does not check the values.</summary>
    public static GenericResource ToResource(string kind, long count) =>
        new()
        {
            DiscreteResourceSpec = new DiscreteGenericResource { Kind = kind, Value = count },
        };

    /// <summary>Creates the preference that distributes tasks over the values of a label. Does not check the label.</summary>
    public static PlacementPreference ToPreference(string label) => new() { Spread = new SpreadOver { SpreadDescriptor = label } };
}
