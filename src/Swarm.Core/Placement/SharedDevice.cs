// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>A host device that a container uses without reserving it. Immutable.</summary>
/// <param name="Source">The path on the node.</param>
/// <param name="Target">The path in the container.</param>
/// <param name="Permissions">Any combination of r, w and m.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SharedDevice(string Source, string Target, string Permissions)
{
    private const string AllPermissions = "rwm";

    /// <summary>Parses Docker's syntax: <c>SOURCE[:TARGET][:PERMISSIONS]</c>.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the syntax is invalid.</exception>
    public static SharedDevice Parse(string text)
    {
        SharedDevice? device = text.Split(':') switch
        {
            [string source] => new SharedDevice(source, source, AllPermissions),
            [string source, string target] when target.StartsWith('/') => new SharedDevice(source, target, AllPermissions),
            [string source, string permissions] => new SharedDevice(source, source, permissions),
            [string source, string target, string permissions] => new SharedDevice(source, target, permissions),
            _ => null,
        };
        SwarmException.Require(
            device?.Permissions.Length is >= 1 and <= 3
                && IsSource(device.Source)
                && IsPath(device.Target)
                && device.Permissions.All(static c => c is 'r' or 'w' or 'm'),
            $"invalid device \"{text}\": use /dev/NAME[:TARGET][:PERMISSIONS], such as /dev/fuse or /dev/sdb:/dev/data:r"
        );
        return device;
    }

    /// <summary>Checks for a canonical path under /dev.</summary>
    public static bool IsSource(string? path) => path is not null && path.StartsWith("/dev/", StringComparison.Ordinal) && IsPath(path);

    /// <inheritdoc/>
    public override string ToString() => $"{Source}:{Target}:{Permissions}";

    private static bool IsPath(string path) => path.StartsWith('/') && path[1..].Split('/').All(ContainerSettings.IsName);
}
