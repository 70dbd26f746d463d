// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>Parses a node's generic resources, in the format of SwarmKit's <c>--generic-node-resources</c>. Thread-safe.</summary>
/// <remarks>
/// <para>KIND=COUNT declares interchangeable resources, such as <c>license=3</c>. KIND=NAME declares a named resource that is assigned to
/// one task at a time, such as <c>gpu=GPU-1,gpu=GPU-2</c>.</para>
/// <para>If the name is a device path, as in <c>fuse=/dev/fuse</c>, the device is exposed to the task's container. Separate multiple paths
/// with <c>+</c>. The name can also be a Container Device Interface device, as in <c>gpu=nvidia.com/gpu=0</c>, or an NVIDIA GPU
/// UUID.</para>
/// </remarks>
internal static class GenericResourceParser
{
    public static readonly SpecRule Format = new(
        "text-node-resource",
        SwarmErrorCode.InvalidArgument,
        "'{0}' is not a valid node resource: use KIND=NAME or KIND=COUNT, such as gpu=GPU-1,gpu=GPU-2,license=3"
    );

    public static readonly SpecRule Mixed = new(
        "text-node-resource-mixed",
        SwarmErrorCode.InvalidArgument,
        "the node has multiple values for {0}: use a single count, or a different name for each resource"
    );

    /// <summary>Parses resource declarations.</summary>
    /// <param name="texts">Strings that each contain one or more comma-separated resources.</param>
    /// <returns>The resources, in input order.</returns>
    /// <exception cref="SwarmException">The input violates <see cref="Format"/> or <see cref="Mixed"/>.</exception>
    public static IReadOnlyList<GenericResource> Parse(IEnumerable<string> texts)
    {
        ArgumentNullException.ThrowIfNull(texts);
        GenericResource[] resources =
        [
            .. texts
                .SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
                .Select(ParseOne),
        ];
        var resourcesByKind = resources.GroupBy(
            static r => r.NamedResourceSpec?.Kind ?? r.DiscreteResourceSpec.Kind,
            StringComparer.Ordinal
        );
        foreach (var kind in resourcesByKind)
        {
            int names = kind.Select(static r => r.NamedResourceSpec?.Value).OfType<string>().Distinct(StringComparer.Ordinal).Count();
            Mixed.Require(names == kind.Count() || (names == 0 && kind.Count() == 1), kind.Key);
        }

        return resources;
    }

    private static GenericResource ParseOne(string text)
    {
        int equals = text.IndexOf('=', StringComparison.Ordinal);
        string kind = equals < 0 ? "" : text[..equals].Trim();
        string value = text[(equals + 1)..].Trim();
        Format.Require(kind.Length > 0 && value.Length > 0, text);
        if (!long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long count))
        {
            return new GenericResource
            {
                NamedResourceSpec = new NamedGenericResource { Kind = kind, Value = value },
            };
        }

        Format.Require(count >= 0, text);
        return SpecParser.ToResource(kind, count);
    }
}
