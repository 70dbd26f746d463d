// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The schema for a mount: <c>data:/var/lib/data:ro</c>, or a mapping with <c>type</c>, <c>source</c> and <c>target</c>.</summary>
internal static partial class MountShape
{
    /// <summary>A service's list of mounts.</summary>
    public static readonly Shape List = Shapes.List(Read);

    /// <summary>The <c>tmpfs</c> key, such as <c>/run</c> or <c>/run:size=64m</c>. Normalizes to a list of mounts.</summary>
    public static readonly Shape Tmpfs = static (node, scope) =>
    {
        // Entries with unexpanded variables cannot be normalized. Leave the whole list as is to preserve the mount order.
        var list = (ComposeList)Shapes.Strings(node, scope)!;
        return scope.KeepsAny(list)
            ? list
            : new ComposeList(list.At, [.. list.Items.OfType<ComposeScalar>().Select(i => ReadTmpfs(i, scope))], list.Merge);
    };

    private static readonly string[] _propagations = ["rprivate", "private", "rshared", "shared", "rslave", "slave"];

    private static readonly Shape _fields = Shapes.Keys(
        new()
        {
            ["type"] = Shapes.OneOf("volume", "bind", "tmpfs", "npipe", "cluster", "image"),
            ["source"] = Shapes.Text,
            ["target"] = Shapes.Text,
            ["read_only"] = Shapes.Flag,
            ["consistency"] = Shapes.OneOf("default", "consistent", "cached", "delegated"),
            ["bind"] = Shapes.Keys(
                new()
                {
                    ["propagation"] = Shapes.OneOf(_propagations),
                    ["create_host_path"] = Shapes.Flag,
                    ["recursive"] = Shapes.OneOf("enabled", "disabled", "writable", "readonly"),
                    ["selinux"] = Shapes.Ignored("use security_opt, such as label=type:TYPE"),
                }
            ),
            ["volume"] = Shapes.Keys(
                new()
                {
                    ["nocopy"] = Shapes.Flag,
                    ["subpath"] = Shapes.Text,
                    ["labels"] = Shapes.Labels,
                }
            ),
            ["tmpfs"] = Shapes.Keys(new() { ["size"] = Shapes.Bytes, ["mode"] = Shapes.Mode(ComposeText.MaxMode) }),
            ["image"] = Shapes.Keys(new() { ["subpath"] = Shapes.Text }),
            ["cluster"] = static (_, _) => null,
        }
    );

    private static ComposeNode? Read(ComposeNode node, ComposeScope scope)
    {
        if (scope.Keeps(node))
        {
            return node;
        }

        ComposeMap mount = node is ComposeScalar scalar ? ReadText(scalar, scope) : (ComposeMap)_fields(node, scope)!;
        string type = mount.Text("type");
        if (mount.Text("target").Length == 0)
        {
            throw node.Reject("the mount has no target: add the path in the container");
        }

        return type == "bind" && mount.Text("source") is { Length: > 0 } source
            ? mount.With("source", new ComposeScalar(node.At, scope.GetNodePath(source)))
            : mount.WithDefault(new ComposeScalar(node.At, "volume"), "type");
    }

    // Parses SOURCE:TARGET:OPTIONS. The source is a path for a bind mount, or a name for a volume.
    private static ComposeMap ReadText(ComposeScalar scalar, ComposeScope scope)
    {
        Match parts = Parts().Match(scalar.Text);
        if (!parts.Success)
        {
            throw scalar.Reject(
                $"\"{scalar.Text}\" is not a valid mount: use SOURCE:TARGET or SOURCE:TARGET:ro, such as data:/var/lib/data"
            );
        }

        string source = parts.Groups["source"].Value;
        bool isPath = source.Length > 0 && (source[0] is '.' or '~' || ComposeScope.IsAbsolute(source));
        ComposeMap mount = new ComposeMap(scalar.At, []).With("type", Text(isPath ? "bind" : "volume"));
        mount = source.Length == 0 ? mount : mount.With("source", Text(source));
        mount = mount.With("target", Text(parts.Groups["target"].Value));
        foreach (string option in parts.Groups["options"].Value.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            switch (option)
            {
                case "ro" or "rw":
                    mount = option == "ro" ? mount.With("read_only", Text("true", isQuoted: false)) : mount.Without("read_only");
                    break;
                case "nocopy":
                    mount = mount.WithDefault(Text("true", isQuoted: false), "volume", "nocopy");
                    break;
                case var _ when _propagations.Contains(option):
                    mount = mount.Without("bind").WithDefault(Text(option), "bind", "propagation");
                    break;
                default:
                    scope.Warn(scalar.At, $"the option {option} is ignored, as with docker stack deploy");
                    break;
            }
        }

        return mount;

        ComposeScalar Text(string value, bool isQuoted = true) => new(scalar.At, value, isQuoted);
    }

    // These options use mount(8) syntax, so the mode is always octal.
    private static ComposeMap ReadTmpfs(ComposeScalar scalar, ComposeScope scope)
    {
        string[] parts = scalar.Text.Split(':', 2);
        ComposeMap mount = new ComposeMap(scalar.At, [])
            .With("type", new ComposeScalar(scalar.At, "tmpfs"))
            .With("target", new ComposeScalar(scalar.At, parts[0]));
        foreach (string option in parts.Length == 1 ? [] : parts[1].Split([';', ','], StringSplitOptions.RemoveEmptyEntries))
        {
            (string key, string value) = SpecParser.ParsePair(option);
            switch (key)
            {
                case "size" when !value.EndsWith('%'):
                    new ComposeScalar(scalar.At, value).Parse(SpecParser.ParseBytes);
                    mount = mount.WithDefault(new ComposeScalar(scalar.At, value), "tmpfs", key);
                    break;
                case "mode":
                    var mode = new ComposeScalar(scalar.At, "0" + value);
                    mode.Parse(static text => ComposeText.ParseMode(text, ComposeText.MaxMode));
                    mount = mount.WithDefault(mode, "tmpfs", key);
                    break;
                case "ro" or "rw":
                    mount =
                        key == "ro"
                            ? mount.With("read_only", new ComposeScalar(scalar.At, "true", isQuoted: false))
                            : mount.Without("read_only");
                    break;
                case "noexec" or "nosuid" or "nodev":
                    break; // The engine always sets them.
                default:
                    scope.Warn(scalar.At, $"the option {option} is ignored: services can set only size, mode and ro on a tmpfs mount");
                    break;
            }
        }

        return mount;
    }

    // A single letter and a colon is a Windows drive if a path follows, and a volume name otherwise.
    [GeneratedRegex(
        @"^(?:(?<source>[A-Za-z]:[\\/][^:]*(?=:(?:[\\/]|[A-Za-z]:))|(?![A-Za-z]:\\)[^:]+):)?(?<target>[A-Za-z]:[\\/][^:]*|[^:]+)(?::(?<options>[^:]+))?$",
        RegexOptions.ExplicitCapture
    )]
    private static partial Regex Parts();
}
