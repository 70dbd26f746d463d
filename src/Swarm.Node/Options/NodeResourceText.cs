// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Parses the generic resources of a node. SwarmKit's <c>--generic-node-resources</c> has the same format. Thread-safe.
/// </summary>
/// <remarks>
/// <para>KIND=COUNT is a number of equal resources, for example <c>license=3</c>. KIND=NAME is one resource with a name, and each task gets
/// other names, for example <c>gpu=GPU-1,gpu=GPU-2</c>.</para>
/// <para>If the name is the path of a device file, such as <c>fuse=/dev/fuse</c>, the container of the task gets this device. Several paths
/// are separated by <c>+</c>. The name can also be a device of the Container Device Interface, such as
/// <c>gpu=nvidia.com/gpu=0</c>, or the UUID of a GPU of NVIDIA.</para>
/// </remarks>
internal static class NodeResourceText
{
    public static readonly SpecRule Format = new(
        "text-node-resource",
        SwarmErrorCode.InvalidArgument,
        "'{0}' is not a resource of a node: use KIND=NAME or KIND=COUNT, such as gpu=GPU-1,gpu=GPU-2,license=3"
    );

    public static readonly SpecRule Mixed = new(
        "text-node-resource-mixed",
        SwarmErrorCode.InvalidArgument,
        "the node has several values for {0}: use one number, or a different name for each resource"
    );

    /// <summary>Parses the resources of a node.</summary>
    /// <param name="texts">Texts with one or more resources, separated by commas.</param>
    /// <returns>The resources, in the order of the texts.</returns>
    /// <exception cref="SwarmException">
    /// <see cref="Format"/> or <see cref="Mixed"/>: a text has another format.
    /// </exception>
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
        return SpecText.ToResource(kind, count);
    }
}
