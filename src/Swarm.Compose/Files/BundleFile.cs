// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Compose;

/// <summary>
/// Converts Docker 1.12 bundles (<c>.dab</c>) to Compose files. A bundle is a JSON document of service images and settings.
/// </summary>
internal static class BundleFile
{
    private const string Extension = ".dab";

    private static readonly Shape _port = Shapes.Keys(new() { ["Port"] = Shapes.Number, ["Protocol"] = Shapes.OneOf("tcp", "udp") });

    private static readonly Shape _service = Shapes.Keys(
        new()
        {
            ["Image"] = Shapes.Text,
            ["Command"] = Shapes.Strings,
            ["Args"] = Shapes.Strings,
            ["Env"] = Shapes.Pairs,
            ["Labels"] = Shapes.Labels,
            ["Ports"] = Shapes.List(_port),
            ["WorkingDir"] = Shapes.Text,
            ["User"] = Shapes.Text,
            ["Networks"] = Shapes.Strings,
        }
    );

    private static readonly Shape _bundle = Shapes.Keys(
        new()
        {
            ["Version"] = Shapes.OneOf("0.1", "v0.1"),
            ["Services"] = Shapes.Named(static (node, scope) => Convert((ComposeMap)_service(node, scope)!)),
        }
    );

    // Maps bundle keys to their Compose equivalents.
    private static readonly (string Key, string Compose)[] _keys =
    [
        ("Image", "image"),
        ("Command", "entrypoint"),
        ("Args", "command"),
        ("Env", "environment"),
        ("Labels", "labels"),
        ("WorkingDir", "working_dir"),
        ("User", "user"),
        ("Networks", "networks"),
    ];

    /// <summary>Determines whether a file is a bundle.</summary>
    /// <returns>True if its name ends with <c>.dab</c>.</returns>
    public static bool IsBundle(string path) => path.EndsWith(Extension, StringComparison.OrdinalIgnoreCase);

    /// <summary>Converts a bundle.</summary>
    /// <returns>A Compose file with the same services. It contains no variables.</returns>
    /// <exception cref="Swarm.Core.SwarmException">A key or value is invalid.</exception>
    public static ComposeMap ToCompose(ComposeNode node, ComposeScope scope)
    {
        var bundle = (ComposeMap)_bundle(node, scope)!;
        ComposeMap services = bundle.Map("Services") ?? throw node.Reject("the bundle has no services");

        // Bundles reference networks without defining them, so add the definitions.
        var networks = new ComposeMap(node.At, []);
        foreach (string name in services.Entries.SelectMany(static s => ((ComposeMap)s.Value).Texts("networks")))
        {
            networks = networks.With(name, new ComposeMap(node.At, []));
        }

        return new ComposeMap(node.At, []).With("services", services).With("networks", networks);
    }

    private static ComposeMap Convert(ComposeMap service)
    {
        var converted = new ComposeMap(service.At, []);
        foreach ((string key, string compose) in _keys)
        {
            converted = service.Find(key) is { } value ? converted.With(compose, value) : converted;
        }

        // Docker applies bundle labels to both the service and its containers.
        converted = service.Find("Labels") is { } labels ? converted.WithDefault(labels, "deploy", "labels") : converted;
        ComposeNode[] ports =
        [
            .. service
                .List("Ports")
                .Cast<ComposeMap>()
                .Select(static p =>
                    new ComposeMap(p.At, [])
                        .With("target", p.Find("Port") ?? throw p.Reject("the key Port is missing"))
                        .With("protocol", p.Find("Protocol") ?? new ComposeScalar(p.At, "tcp"))
                ),
        ];
        return ports.Length == 0 ? converted : converted.With("ports", new ComposeList(service.At, ports));
    }
}
