// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>An immutable placement constraint of the form KEY==VALUE or KEY!=VALUE.</summary>
/// <remarks>
/// The keys are node.id, node.hostname, node.ip (an address or a subnet), node.role, node.platform.os, node.platform.arch, node.labels.NAME
/// and engine.labels.NAME.
/// </remarks>
public sealed class ConstraintExpression
{
    internal const string DefaultReason = "scheduling constraints not satisfied";

    private readonly NodeAttribute _attribute;

    private ConstraintExpression(string key, bool isEqual, string value)
    {
        Key = key;
        _attribute = new NodeAttribute(key);
        IsEqual = isEqual;
        Value = value;
    }

    /// <summary>Gets the key, as written by the user.</summary>
    public string Key { get; }

    /// <summary>Gets whether the operator is <c>==</c> rather than <c>!=</c>.</summary>
    public bool IsEqual { get; }

    /// <summary>Gets the value, as written by the user.</summary>
    public string Value { get; }

    /// <summary>The pending reason for a node that does not meet the constraint.</summary>
    internal string UnmetReason => field ??= NodeCapabilities.DescribeUnmet(ToString()) ?? DefaultReason;

    /// <summary>Gets whether the constraint asks for a capability or a reserved node, rather than selecting nodes.</summary>
    internal bool IsCapability => NodeCapabilities.DescribeUnmet(ToString()) is not null;

    /// <summary>Parses a constraint.</summary>
    /// <param name="text">The string to parse. Whitespace around the key, operator and value is ignored.</param>
    /// <exception cref="SwarmException">InvalidArgument: the string is not a valid constraint.</exception>
    public static ConstraintExpression Parse(string text) =>
        TryParse(text, out ConstraintExpression? expression, out string? error)
            ? expression
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, error);

    /// <summary>Parses a list of constraints.</summary>
    /// <returns>The constraints, in the same order.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: one of the strings is not a valid constraint. The message identifies it.
    /// </exception>
    public static IReadOnlyList<ConstraintExpression> ParseAll(IEnumerable<string> texts) => [.. texts.Select(Parse)];

    /// <summary>Attempts to parse a constraint.</summary>
    /// <param name="error">A one-line error message, if parsing fails.</param>
    /// <returns>True if the string is a valid constraint.</returns>
    public static bool TryParse(
        string text,
        [NotNullWhen(true)] out ConstraintExpression? expression,
        [NotNullWhen(false)] out string? error
    )
    {
        expression = null;
        if (!PlacementConstraint.TryParse(text, out PlacementConstraint? parts, out error))
        {
            return false;
        }

        expression = new ConstraintExpression(parts.Key, parts.IsEqual, parts.Value);
        return true;
    }

    /// <summary>Checks whether a node meets the constraint. A constraint with an unknown key never matches.</summary>
    /// <returns>True if the node meets the constraint.</returns>
    public bool Matches(Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        bool? same = _attribute.Of(node) switch
        {
            null => null,
            { } address when _attribute.Kind == NodeAttribute.Source.Address => AddressMatch.Test(Value, address),
            { } actual => string.Equals(actual, Value, StringComparison.OrdinalIgnoreCase),
        };
        return same is { } known && known == IsEqual;
    }

    /// <summary>
    /// Checks whether an existing task can stay on a node. An attribute that the node has not reported yet does not count as a violation.
    /// </summary>
    /// <returns>False if the node is known to violate the constraint.</returns>
    public bool Allows(Node node) => Matches(node) || !_attribute.IsKnown(node);

    /// <inheritdoc/>
    public override string ToString() => Key + (IsEqual ? "==" : "!=") + Value;
}

/// <summary>Matches a node's address against an address or subnet.</summary>
internal static class AddressMatch
{
    /// <summary>Returns whether an address matches the desired address or subnet, or null if the latter cannot be parsed.</summary>
    public static bool? Test(string desired, string address)
    {
        int slash = desired.IndexOf('/', StringComparison.Ordinal);
        IPAddress? target = Read(slash < 0 ? desired : desired[..slash]);
        int prefix = -1;
        bool prefixIsWrong =
            slash >= 0 && !int.TryParse(desired.AsSpan(slash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out prefix);
        if (target is null || prefixIsWrong)
        {
            return null;
        }

        byte[] network = target.GetAddressBytes();
        if (prefix > network.Length * 8)
        {
            return null;
        }

        return Read(address) is { } actual && SameBits(network, actual.GetAddressBytes(), slash < 0 ? network.Length * 8 : prefix);
    }

    private static bool SameBits(byte[] left, byte[] right, int bits)
    {
        if (left.Length != right.Length)
        {
            return false;
        }

        int whole = bits / 8;
        int rest = bits % 8;
        return left.AsSpan(0, whole).SequenceEqual(right.AsSpan(0, whole))
            && (rest == 0 || (left[whole] ^ right[whole]) >> (8 - rest) == 0);
    }

    /// <summary>Parses standard notation only. <c>IPAddress.TryParse</c> alone would also accept "1" and "0x7f.1".</summary>
    private static IPAddress? Read(string text)
    {
        bool usual =
            (text.Contains(':', StringComparison.Ordinal) && !text.Contains('[', StringComparison.Ordinal))
            || (text.Count(static c => c == '.') == 3 && text.All(static c => char.IsAsciiDigit(c) || c == '.'));
        if (!usual || !IPAddress.TryParse(text, out IPAddress? address))
        {
            return null;
        }

        return address.AddressFamily == AddressFamily.InterNetworkV6 && address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
    }
}
