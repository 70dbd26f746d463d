// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The top-level schema of a Compose file: its services and the objects they use.</summary>
internal static class FileShape
{
    private static readonly Shape _externalName = Shapes.Keys(new() { ["name"] = Shapes.Text });

    private static readonly Shape _external = static (node, scope) =>
        node is ComposeMap ? _externalName(node, scope) : Shapes.Flag(node, scope);

    private static readonly Shape _path = static (node, scope) =>
        new ComposeScalar(node.At, scope.GetPath(Shapes.RequireScalar(node).Text));

    private static readonly Shape _network = Define(
        new(StringComparer.Ordinal)
        {
            ["driver"] = Shapes.Text,
            ["driver_opts"] = Shapes.Labels,
            ["attachable"] = Shapes.Flag,
            ["internal"] = Shapes.Flag,
            ["enable_ipv4"] = Shapes.Ignored("tasks always have an IPv4 address"),
            ["enable_ipv6"] = Shapes.Flag,
            ["labels"] = Shapes.Labels,
            ["ipam"] = Shapes.Keys(
                new()
                {
                    ["driver"] = Shapes.Text,
                    ["options"] = Shapes.Ignored("the cluster assigns the addresses"),
                    ["config"] = Shapes.List(
                        Shapes.Keys(
                            new()
                            {
                                ["subnet"] = Shapes.Value(SpecParser.ParseSubnet),
                                ["ip_range"] = Shapes.Value(SpecParser.ParseSubnet),
                                ["gateway"] = Shapes.Value(SpecParser.ParseAddress),
                                ["aux_addresses"] = Shapes.Labels,
                            }
                        )
                    ),
                }
            ),
        }
    );

    private static readonly Shape _volume = Define(
        new(StringComparer.Ordinal)
        {
            ["driver"] = Shapes.Text,
            ["driver_opts"] = Shapes.Labels,
            ["labels"] = Shapes.Labels,
            ["x-cluster-spec"] = Shapes.Ignored("create the volume with 'swarmctl volume create' before you deploy the stack"),
        }
    );

    private static readonly Shape _secret = Define(
        new(StringComparer.Ordinal)
        {
            ["file"] = _path,
            ["environment"] = Shapes.Text,
            ["driver"] = Shapes.Text,
            ["driver_opts"] = Shapes.Labels,
            ["template_driver"] = Shapes.Text,
            ["labels"] = Shapes.Labels,
        }
    );

    private static readonly Shape _config = Define(
        new(StringComparer.Ordinal)
        {
            ["file"] = _path,
            ["content"] = Shapes.Text,
            ["environment"] = Shapes.Text,
            ["template_driver"] = Shapes.Text,
            ["labels"] = Shapes.Labels,
        }
    );

    private static readonly Shape _include = Shapes.Keys(
        new()
        {
            ["path"] = Shapes.Strings,
            ["project_directory"] = _path,
            ["env_file"] = Shapes.Strings,
        }
    );

    private static readonly Shape _file = Shapes.Keys(
        new()
        {
            // Only old versions of Docker need this key.
            ["version"] = static (_, _) => null,
            ["name"] = ReadName,
            ["include"] = Shapes.List(
                static (node, scope) => _include(node is ComposeScalar ? new ComposeMap(node.At, []).With("path", node) : node, scope)
            ),
            ["services"] = Shapes.Named(ServiceShape.Read),
            ["networks"] = Shapes.Named(_network),
            ["volumes"] = Shapes.Named(_volume),
            ["secrets"] = Shapes.Named(_secret),
            ["configs"] = Shapes.Named(_config),
            ["models"] = Shapes.Ignored("a cluster does not run models"),
        }
    );

    /// <summary>Validates and normalizes a file.</summary>
    /// <param name="node">The file, after variable interpolation.</param>
    /// <param name="scope">The parsing context.</param>
    /// <returns>The normalized file.</returns>
    public static ComposeMap Read(ComposeNode node, ComposeScope scope) => (ComposeMap)_file(node, scope)!;

    // Adds the keys common to networks, volumes, secrets and configs. The legacy "external: { name: x }" becomes "external: true" and
    // "name: x".
    private static Shape Define(Dictionary<string, Shape> keys)
    {
        keys["name"] = Shapes.Text;
        keys["external"] = _external;
        Shape shape = Shapes.Keys(keys);
        return (node, scope) =>
        {
            var definition = (ComposeMap)shape(node, scope)!;
            definition = definition.Map("external") is { } old
                ? definition
                    .With("external", new ComposeScalar(old.At, "true", isQuoted: false))
                    .WithDefault(old.Find("name") ?? throw old.Reject("the key name is missing"), "name")
                : definition;
            if (definition.Find("external") is { } external && !scope.Keeps(external) && StackNames.IsExternal(definition))
            {
                IEnumerable<ComposeEntry> otherEntries = definition.Entries.Where(static e =>
                    e.Key is not ("external" or "name") && !Shapes.IsExtensionKey(e.Key)
                );
                foreach (ComposeEntry entry in otherEntries)
                {
                    scope.Warn(entry.At, "this key is ignored: the object exists outside the stack");
                }
            }

            return definition;
        };
    }

    private static ComposeNode? ReadName(ComposeNode node, ComposeScope scope)
    {
        if (scope.StackName is { } stack && Shapes.RequireScalar(node).Text != stack)
        {
            scope.Warn(node.At, $"this key is ignored: the name of this stack is {stack}");
        }

        return null;
    }
}
